/**
 * Implements the result of `of(kind)` in the quick search, for the most common calls only. Any
 * other method or option, or an invalid argument, makes the search fall back to the full
 * simulation, where the real API handles it.
 */
import type { EventObject } from 'xstate';
import { timeLimitMs } from '../../../actors/association/deadlines.ts';
import { EntityRef, type EntityRouter } from '../../../actors/refs/entity-ref.ts';
import { checkBy, checkKey, idOfOnce } from '../../../durable/entity/kind/checked-strings.ts';
import { checkEvent } from '../../../durable/entity/kind/event-checks.ts';
import type { EntitiesOf } from '../../../durable/entity-types.ts';
import type { AnyKind } from '../../../durable/kind.ts';
import { writeMessage } from '../../../durable/record/message.ts';
import type { SentRow } from '../../../durable/store/entity-store.ts';
import { EntityError } from '../../../errors/durable.ts';
import { fieldsOf } from '../../../fields.ts';
import { DURABLE } from '../../../limits/durable.ts';
import { formatError } from '../core/format.ts';
import type { Environment } from './environment.ts';
import type { Call, Reply } from './signals.ts';

export interface HandleHost {
  call(kind: string, key: string, call: Call): Promise<Reply>;
  post(row: SentRow): void;
  dropped(entity: string, event: unknown, error: unknown): void;
}

interface Options {
  readonly once?: string | undefined;
  readonly by?: string | undefined;
  readonly timeoutMs?: number | undefined;
}

/** The handles of one process. */
export class Handles {
  hasCrashed = false;
  readonly #host: HandleHost;
  readonly #environment: Environment;
  readonly #router = this.#partial<EntityRouter>({
    ask: (kind, key, event, options) => this.#call('ask', kind, key, event, options),
    post: async (kind, key, event, options) => this.#post(kind, key, event, options),
    send: (kind, key, event, options) => {
      this.#call('send', kind, key, event, { once: options?.once }).catch((error) =>
        this.#host.dropped(`${kind}/${key}`, event, error),
      );
    },
  });

  constructor(host: HandleHost, environment: Environment) {
    this.#host = host;
    this.#environment = environment;
  }

  of(kind: string): EntitiesOf<AnyKind> {
    const get = (key: string) => new EntityRef({ entities: this.#router }, kind, checkKey(key));
    const create = async (key: string, input: unknown, given: object = {}) => {
      const { ifExists, ...options } = fieldsOf(given);
      if (ifExists !== undefined && ifExists !== 'keep')
        throw this.#fallBack(`ifExists: ${ifExists}`);
      if ('once' in options) throw this.#fallBack('the option once of create()');
      const event = { type: 'create', input, ...(ifExists === 'keep' && { ifExists }) };
      await this.#call('create', kind, key, event, options);
      return get(key);
    };
    const deliver = async (key: string, event: unknown, options?: Options) => {
      await this.#call('send', kind, key, event, options);
    };
    const retry = async (key: string, options?: object) => {
      if (options !== undefined) throw this.#fallBack('options of retry()');
      await this.#call('retry', kind, key, { type: 'retry' });
    };
    return this.#partial<object>({ get, create, deliver, retry }) as EntitiesOf<AnyKind>;
  }

  #partial<T extends object>(members: Partial<T>): T {
    return new Proxy(members as T, {
      get: (target, name) => {
        if (name in target || name === 'then') return Reflect.get(target, name);
        throw this.#fallBack(`${String(name)}()`);
      },
    });
  }

  async #call(mode: Call['mode'], kind: string, key: string, event: unknown, options?: Options) {
    const call = { mode, ...this.#checked(key, event, options) };
    const reply = await this.#host.call(kind, key, call);
    if ('value' in reply) return this.#environment.decode(reply.value);
    const isRepeatable = mode === 'create' || mode === 'retry' || call.once !== null;
    const details = { cause: reply.error, isRepeatable };
    throw new EntityError(`${kind}/${key}`, reply.reason, reply.delivered, details);
  }

  #post(kind: string, key: string, given: unknown, options?: Options): void {
    const { once, by = null } = this.#checked(key, given, options);
    const event = this.#environment.form.writeEvent(given as EventObject, (request) => request);
    const body = writeMessage({ type: 'event', from: by, event, back: null, trace: null });
    this.#host.post({ kind, key, shard: 0, once, body });
  }

  #checked(key: string, event: unknown, options: Options = {}): Omit<Call, 'mode'> {
    if (this.hasCrashed) throw this.#fallBack('a handle from before a crash');
    const { once, by, timeoutMs = DURABLE.askMs, ...others } = options ?? {};
    const [other] = Object.keys(others);
    if (other !== undefined) throw this.#fallBack(`the option ${other}`);
    if ('replyTo' in fieldsOf(event)) throw this.#fallBack('an event with its own replyTo');
    try {
      checkKey(key);
      checkEvent(event);
      return {
        event: this.#environment.form.outside.writeAsMessage(event),
        once: once === undefined ? null : idOfOnce(once),
        by: checkBy(by),
        timeoutMs: timeLimitMs(timeoutMs),
      };
    } catch (error) {
      throw this.#fallBack(`an invalid argument: ${formatError(error)}`);
    }
  }

  #fallBack(what: string): Error {
    return this.#environment.traits.fallBack(`the scenario uses ${what}`);
  }
}
