/** Makes the machine of an entity from its record. */
import { EntityHaltedError } from '../../errors/durable.ts';
import { Execution, type ExecutionHost } from '../executor/execution.ts';
import { MachineThrewError } from '../executor/failures.ts';
import { migrate } from '../executor/migrations.ts';
import type { Envelope } from '../record/envelope.ts';
import type { Deliveries, EntityHost, EntityPlace } from './entity-host.ts';

/** How long the store may not know that effects have run, so that the next record can say it. */
const SETTLE_MS = 50;

export interface LaunchHost extends Pick<ExecutionHost, 'store' | 'confirm' | 'ended'> {
  readonly deliveries: Deliveries;
  /** The entity goes on although it has halted. */
  readonly isRetrying: boolean;
}

/**
 * `envelope`: null for a new entity.
 *
 * @throws EntityHaltedError, UnreadableRecordError, MachineThrewError
 */
export function launch(
  { kind, key }: EntityPlace,
  { clock, random, foreign, inventory, isEntity, refTo, delayed, troubled }: EntityHost,
  envelope: Envelope | null,
  { deliveries, isRetrying, store, confirm, ended }: LaunchHost,
): Execution {
  const id = `${kind.name}/${key}`;
  if (envelope !== null && envelope.halted !== null && !isRetrying) {
    throw new EntityHaltedError(id, { cause: new Error(envelope.halted) });
  }
  const last = envelope && {
    record: envelope.record,
    migrate: (root: Parameters<typeof migrate>[0]) =>
      migrate(root, kind.migrations, envelope.version, kind.version),
  };
  const sent = new SentMessages(deliveries);
  const self = refTo(kind.name, key);
  const created: ExecutionHost['created'] = (root, stored) => {
    const restored = envelope && stored && { since: envelope.since, recordedAt: stored.at };
    inventory?.watch(root, `entity:${kind.name}`, key, restored);
  };
  try {
    // The first field is no spread: V8 would give each host a shape of its own.
    const host: ExecutionHost = {
      input: kind.input(key),
      ...{ id, self, clock, random, foreign, isEntity, confirm, ended, delayed, created },
      settleMs: SETTLE_MS,
      troubled: (error) => troubled?.(id, error),
      deliver: (message, isRepeated) => sent.deliver(message, isRepeated),
      store: (written) => {
        const stored = store(written);
        return sent.haveArrived ? stored.then(() => sent.stored(written.messages)) : stored;
      },
    };
    return new Execution(kind.machine, host, last);
  } catch (error) {
    // `input`, or the machine itself: there is no record that could be at fault.
    if (envelope === null) throw new MachineThrewError(error, null);
    throw error;
  }
}

type Message = Parameters<Deliveries['deliver']>[0];

/** Messages that have arrived, until a record without them is stored. */
class SentMessages {
  readonly #deliveries: Deliveries;
  readonly #arrived = new Map<string, Message>();

  constructor(deliveries: Deliveries) {
    this.#deliveries = deliveries;
  }

  async deliver(message: Message, isRepeated: boolean): Promise<unknown> {
    const answer = await this.#deliveries.deliver(message, isRepeated);
    this.#arrived.set(message.key, message);
    return answer;
  }

  /** A record that is written later can leave them out. */
  get haveArrived(): boolean {
    return this.#arrived.size > 0;
  }

  stored(held: readonly string[]): void {
    for (const [key, message] of this.#arrived) {
      if (held.includes(key)) continue;
      this.#arrived.delete(key);
      this.#deliveries.settled(message);
    }
  }
}
