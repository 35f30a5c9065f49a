/** Passes the questions of peers about a kind of rooms to the layer that serves that kind. */
import type { Association } from '../association/association.ts';
import type { AskHandlers, SystemPart } from '../association/system.ts';

export interface RoomChart {
  /** `outline` describes the machine of the asking node, and is untrusted. */
  answer(outline: unknown): object;
  met(peer: Association): void;
}

export class RoomCharts implements SystemPart {
  readonly kinds = new Map<unknown, RoomChart>();

  readonly asks = {
    'rooms.chart': ([kind, outline], replyTo) =>
      replyTo.send(this.kinds.get(kind)?.answer(outline) ?? null),
  } satisfies AskHandlers;

  met(peer: Association): void {
    for (const kind of this.kinds.values()) kind.met(peer);
  }
}
