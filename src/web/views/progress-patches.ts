/** The progress that one stream has last sent of each entity, so that it can send only changes. */
import type { Frame } from '../../client/protocol.ts';
import { patchOf } from '../../codec/patch.ts';
import { sizeOf } from './held-states.ts';

interface Sent {
  readonly revision?: number;
  /** As JSON. */
  readonly progress?: string | undefined;
}

type Change = Omit<Extract<Frame, { type: 'patch' }>, 'type' | 'at'>;

export interface PatchMemory {
  hold(id: unknown): void;
  /** Notes the size of a held progress. If it does not fit, the stream must release it. */
  fitsProgress(id: unknown, bytes: number): boolean;
  release(id: unknown): void;
}

export class ProgressPatches {
  readonly #memory: PatchMemory;
  readonly #sent = new Map<object, Sent>();

  constructor(memory: PatchMemory) {
    this.#memory = memory;
  }

  /** Whether the page sees the entity, and its next change can be a patch. */
  has(entity: object): boolean {
    return this.#sent.has(entity);
  }

  /** The change from what the page has. Undefined if the progress has to be sent whole. */
  changeTo(entity: object, { revision, progress }: Sent): Change | undefined {
    const last = this.#sent.get(entity);
    if (last?.progress === undefined || progress === undefined) return undefined;
    const patch = patchOf(JSON.parse(last.progress), JSON.parse(progress)) ?? {};
    return revision === undefined || revision === last.revision ? { patch } : { revision, patch };
  }

  /** Remembers what the page gets now, if it fits into the memory limits. */
  remember(entity: object, { revision, progress }: Sent): void {
    this.#forget(entity);
    if (revision === undefined) return;
    const sent = { revision, progress };
    this.#sent.set(entity, sent);
    this.#memory.hold(sent);
    const fits = progress === undefined || this.#memory.fitsProgress(sent, sizeOf(progress));
    if (!fits) this.#forget(entity);
  }

  clear(): void {
    for (const entity of this.#sent.keys()) this.#forget(entity);
  }

  #forget(entity: object): void {
    this.#memory.release(this.#sent.get(entity));
    this.#sent.delete(entity);
  }
}
