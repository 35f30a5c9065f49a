/** The bytes of an entity in a store: what is known without its machine, and the record itself. */
import { UnreadableRecordError } from '../../errors/durable.ts';
import { preview } from '../../errors.ts';
import type { Foreign } from '../../wire/payload/foreign.ts';
import { RecordCodec } from './record-codec.ts';

/**
 * `[format, version, inputPrint, isOver, state, since, due, record]`. In place of `inputPrint`,
 * format 1 has a copy of the column `halted`. CONTRIBUTING.md lists the formats.
 */
const RECORD_FORMAT = 2;

export interface Envelope {
  /** Of the machine that wrote the record. */
  readonly version: number;
  /** A hash of the input of `create`. Null for an entity that began in another way. */
  readonly inputPrint: string | null;
  /** The machine has reached a final state. */
  readonly isOver: boolean;
  /** The state of the root machine as a text, and since when. */
  readonly state: string;
  readonly since: number;
  /** When the entity has to run without being asked, in milliseconds since 1970, or null. */
  readonly due: number | null;
  readonly record: Uint8Array;
}

export const NOTHING_FOREIGN: Foreign = { toParts: () => null, fromParts: () => undefined };

export class EnvelopeCodec {
  readonly #codec = new RecordCodec(NOTHING_FOREIGN);

  write({ version, inputPrint, isOver, state, since, due, record }: Envelope): Uint8Array {
    const parts = [RECORD_FORMAT, version, inputPrint, isOver, state, since, due, record];
    return this.#codec.write(parts);
  }

  /** @throws UnreadableRecordError */
  read(bytes: Uint8Array): Envelope {
    const parts = this.#codec.read(bytes);
    const list = Array.isArray(parts) ? parts : [];
    const [format, version, print, isOver, state, since, due, record] = list;
    if ((format !== 1 && format !== RECORD_FORMAT) || !(record instanceof Uint8Array)) {
      throw new UnreadableRecordError(
        `it has format ${preview(format)}, not 1 or ${RECORD_FORMAT}`,
      );
    }
    const inputPrint = format === 1 ? null : print;
    return { version, inputPrint, isOver, state, since, due, record };
  }
}
