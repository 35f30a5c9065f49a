import type { ActorNode } from '../actors/actor-node.ts';
import { StateCodec } from '../actors/moving/state-codec.ts';
import { NotSerializableError } from '../errors/actors.ts';
import { thrownText } from '../errors/short-text.ts';
import { SHARDING } from '../limits/sharding.ts';
import { FIXED } from '../limits.ts';
import { failure, type Outcome } from './protocol.ts';

/** Encodes the requests and replies of rooms, which may hold whatever an actor's message may. */
export class RoomCodec extends StateCodec {
  readonly #node: ActorNode;

  constructor(node: ActorNode, maxValues: number = FIXED.maxPayloadValues) {
    super(node.foreign, node.ports.clock, 'messages', maxValues);
    this.#node = node;
  }

  /** Encodes the data of a request. @throws NotSerializableError */
  writeRequest(value: unknown): Uint8Array {
    try {
      return this.write([value]);
    } catch (error) {
      if (!(error instanceof NotSerializableError)) throw error;
      throw new NotSerializableError(error.path.replace(/^\[0\]\.?/, ''), error.reason);
    }
  }

  /** Like `write`, but the room's actors become references. @throws NotSerializableError */
  writeState(value: unknown, maxBytes?: number): Uint8Array {
    return this.#node.exposedActors.writeState(() => this.write(value, maxBytes));
  }

  override contentOf(value: unknown): Uint8Array {
    return this.#node.exposedActors.writeState(() => super.contentOf(value));
  }

  /** Never throws: a result that cannot be sent becomes a failure, and such a cause a string. */
  writeOutcome(outcome: Outcome): Uint8Array {
    let problem: Outcome;
    try {
      const bytes = this.writeState(outcome);
      if (bytes.length <= SHARDING.maxPayloadBytes) return bytes;
      problem = failure('too_large', `the reply has ${bytes.length} bytes`, 'yes');
    } catch (error) {
      problem = failure('not_storable', thrownText(error), 'yes');
    }
    if (Array.isArray(outcome)) return this.write(problem);
    return this.write({ ...outcome, cause: new Error(thrownText(outcome.cause)) });
  }
}
