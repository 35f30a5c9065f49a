/** Warns when the state of an entity grows so large that its writes and reads become slow. */
import { largestPartOf } from '../../codec/size-fault.ts';
import { preview } from '../../errors.ts';
import type { Warning } from '../../node/charts/node-config.ts';
import type { StoredEntity } from '../entity/storage/stored-entity.ts';
import type { RecordForm } from '../executor/record-form.ts';

/**
 * The warning comes when a state reaches this fraction of a message's size limit, which leaves time
 * to change the machine.
 */
const WARNING_SHARE = 0.5;

export class LargeStates {
  readonly #form: RecordForm;
  readonly #maxMessageBytes: number;
  readonly #warn: (warning: Warning) => void;
  readonly #warnedKinds = new Set<string>();

  constructor(form: RecordForm, maxMessageBytes: number, warn: (warning: Warning) => void) {
    this.#form = form;
    this.#maxMessageBytes = maxMessageBytes;
    this.#warn = warn;
  }

  /** Called after each write. Warns once for each kind. */
  check(kind: string, stored: StoredEntity): void {
    const bytes = stored.row?.body?.length ?? 0;
    if (bytes <= this.#maxMessageBytes * WARNING_SHARE) return;
    if (this.#warnedKinds.has(kind)) return;
    this.#warnedKinds.add(kind);
    const message =
      `The entity ${preview(stored.id)} stores ${kB(bytes)}${this.#largestField(stored)}. ` +
      'Each write stores all of it, and each reader receives all of it. ' +
      'Keep data that grows in a table of your own, as docs/recipes/agent.md does with the messages of a chat. ' +
      `Further entities of ${preview(kind)} are not reported`;
    this.#warn({ code: 'CHARTMESH_LARGE_STATE', message });
  }

  #largestField(stored: StoredEntity): string {
    try {
      const { envelope } = stored;
      if (envelope === null) return '';
      const { root, ...rest } = this.#form.read(envelope.record);
      const { path, size } = largestPartOf({ ...rest, ...root }, true);
      return path === '' ? '' : `, of which about ${kB(size)} are in ${preview(path)}`;
    } catch {
      // The record is unreadable, which its entity reports itself.
      return '';
    }
  }
}

function kB(bytes: number): string {
  return `${Math.round(bytes / 1_000).toLocaleString('en-US')} kB`;
}
