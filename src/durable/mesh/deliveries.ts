/** The messages of one entity for others, which its record holds until they have arrived. */
import { EntityRef } from '../../actors/refs/entity-ref.ts';
import { DURABLE } from '../../limits.ts';
import { Deferred } from '../containers/deferred.ts';
import type { Deliveries } from '../entity/entity-host.ts';
import type { StoredMessage } from '../record/entity-record.ts';
import type { Acknowledgements } from './acknowledgements.ts';
import type { Channel } from './channel.ts';
import type { Channels } from './channels.ts';
import { type EntityRequest, errorOf } from './frames.ts';

/**
 * A copy may be on its way from the node that served the sender before, until the link of that node
 * counts as silent.
 */
const ON_ITS_WAY_MS = 20_000;
/**
 * A process that stands still may have a copy, and hear only later that others have replaced it.
 */
const FROZEN_MS = 3_600_000;

export interface DeliveryHost {
  readonly channels: Channels;
  readonly acknowledgements: Acknowledgements;
  /** Makes the names of this entity's channels unique. */
  readonly number: number;
  confirm(): Promise<unknown>;
  /** The trace of the running code. */
  trace(): string | undefined;
  /** The receiver refuses the message for good. */
  refused(to: EntityRef, event: unknown, error: unknown): void;
}

export class EntityDeliveries implements Deliveries {
  readonly #host: DeliveryHost;
  /** Those that have messages: an entity may run for years, and write to many others. */
  readonly #channels = new Set<Channel>();
  /** An earlier execution may have sent these, too, and its copies may be late. */
  readonly #repeated = new Set<string>();
  /** A silent node may still get these. */
  readonly #copied = new Set<string>();

  constructor(host: DeliveryHost) {
    this.#host = host;
  }

  async deliver(message: StoredMessage, isRepeated: boolean): Promise<unknown> {
    const { key: id, to, event, question } = message;
    if (!(to instanceof EntityRef)) return undefined;
    if (isRepeated) this.#repeated.add(id);
    const { channels, acknowledgements, number, confirm, refused, trace } = this.#host;
    const channel = channels.to(to.kind, to.key, `from ${number}`, confirm);
    this.#channels.add(channel);
    const request: EntityRequest = {
      type: 'ask',
      event,
      id,
      mode: question === null ? 'send' : 'ask',
      timeoutMs: DURABLE.onceForMs,
      acknowledged: acknowledgements.take(to.id),
      isStored: true,
      trace: trace(),
    };
    const { promise, resolve, reject } = new Deferred<unknown>();
    const over = () => {
      if (channel.isIdle) this.#channels.delete(channel);
    };
    const fail = (error: unknown) => {
      over();
      refused(to, event, error);
      reject(error);
    };
    channel.ask({
      request,
      until: Number.POSITIVE_INFINITY,
      timedOut: () => {},
      unserved: () => {},
      refused: fail,
      answered: (answer, hasCopy) => {
        if (hasCopy) this.#copied.add(id);
        if (answer.type === 'failed') return fail(errorOf(to.id, answer));
        over();
        resolve(answer.type === 'answer' ? answer.value : undefined);
      },
    });
    return promise;
  }

  settled({ key, to }: StoredMessage): void {
    const { acknowledgements } = this.#host;
    const isRepeated = this.#repeated.delete(key);
    const isCopied = this.#copied.delete(key);
    if (!(to instanceof EntityRef)) return;
    if (isCopied) acknowledgements.addLater(to.id, key, FROZEN_MS);
    else if (isRepeated) acknowledgements.addLater(to.id, key, ON_ITS_WAY_MS);
    else acknowledgements.add(to.id, key);
  }

  stop(): void {
    for (const channel of this.#channels) channel.stop();
    this.#channels.clear();
  }
}
