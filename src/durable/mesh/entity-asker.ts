/** The requests of this node's program for entities anywhere. */
import type { AskOptions } from '../../actors/association/association.ts';
import { checkAskOptions, timeLimitMs, usableSignal } from '../../actors/association/deadlines.ts';
import { onAbort } from '../../actors/association/on-abort.ts';
import type { EntityAskOptions } from '../../actors/refs/entity-ref.ts';
import {
  EntityError,
  type EntityErrorReason,
  InvalidEntityOptionError,
} from '../../errors/durable.ts';
import { DURABLE } from '../../limits.ts';
import { keyFault } from '../store/storable.ts';
import type { Acknowledgements } from './acknowledgements.ts';
import type { Channels, ChannelsHost } from './channels.ts';
import { type AskMode, type EntityAnswer, type EntityRequest, errorOf } from './frames.ts';

export class EntityAsker {
  readonly #host: ChannelsHost;
  readonly #channels: Channels;
  readonly #acknowledgements: Acknowledgements;
  /** Begins the ids of this asker's events. */
  readonly #name: string;
  #last = 0;

  constructor(host: ChannelsHost, channels: Channels, acknowledgements: Acknowledgements) {
    this.#host = host;
    this.#channels = channels;
    this.#acknowledgements = acknowledgements;
    this.#name = Buffer.from(host.random.bytes(8)).toString('base64url');
  }

  /** Rejects with EntityError or NotSerializableError. @throws InvalidEntityOptionError */
  ask(kind: string, key: string, event: unknown, options: EntityAskOptions = {}): Promise<unknown> {
    checkAskOptions(options, 'once');
    const { once } = options;
    const fault = once === undefined ? null : keyFault(once);
    if (fault !== null) throw new InvalidEntityOptionError(`once ${fault}`);
    const ask = (trace?: string) =>
      once === undefined
        ? this.#run(kind, key, event, this.#nextId(), 'ask', options, trace)
        : // No id of this node begins like that.
          this.#run(kind, key, event, `=${once}`, 'once', options, trace);
    const { probe } = this.#host.counters;
    return probe ? probe.ask('entity', kind, ask) : ask();
  }

  /** Resolves when the event is stored. */
  async send(kind: string, key: string, event: unknown, options: AskOptions = {}): Promise<void> {
    const trace = this.#host.counters.probe?.trace();
    await this.#run(kind, key, event, this.#nextId(), 'send', options, trace);
  }

  #run(
    kind: string,
    key: string,
    event: unknown,
    id: string,
    mode: AskMode,
    options: AskOptions,
    trace?: string,
  ): Promise<unknown> {
    const name = `${kind}/${key}`;
    const request: EntityRequest = {
      type: 'ask',
      event,
      id,
      mode,
      timeoutMs: 0,
      acknowledged: this.#acknowledgements.take(name),
      isStored: false,
      trace,
    };
    return this.#request(kind, key, request, options, (answer, hasCopy) => {
      // The entity must know a request again for as long as a copy may arrive.
      if (!hasCopy) this.#acknowledgements.add(name, id);
      return answer.type === 'answer' ? answer.value : undefined;
    });
  }

  /** Rejects with EntityError, NotSerializableError or InvalidArgumentError. */
  request(
    kind: string,
    key: string,
    request: EntityRequest,
    options: AskOptions = {},
  ): Promise<EntityAnswer> {
    return this.#request(kind, key, request, options, (answer) => answer);
  }

  /** `read` takes the answer, unless the request has failed. */
  #request<TAnswer>(
    kind: string,
    key: string,
    request: EntityRequest,
    options: AskOptions,
    read: (answer: EntityAnswer, hasCopy: boolean) => TAnswer,
  ): Promise<TAnswer> {
    return new Promise((resolve, reject) => {
      const until = this.#host.clock.now() + timeLimitMs(options.timeoutMs ?? DURABLE.askMs);
      const signal = usableSignal(options.signal);
      let detach: (() => void) | undefined;
      const refused = (error: unknown) => {
        detach?.();
        reject(error);
      };
      const fail = (reason: EntityErrorReason, mayHaveRun: boolean, cause?: unknown) =>
        refused(new EntityError(`${kind}/${key}`, reason, mayHaveRun ? 'maybe' : 'no', { cause }));
      if (signal?.aborted) return fail('cancelled', false, signal.reason);
      let giveUp = () => false;
      if (signal) detach = onAbort(signal, () => fail('cancelled', giveUp(), signal.reason));
      giveUp = this.#channels.to(kind, key, this.#laneOf(request)).ask({
        request,
        until,
        refused,
        unserved: (problem, mayHaveRun) => fail('not_served', mayHaveRun, problem),
        timedOut: (mayHaveRun) => fail(this.#silence(kind), mayHaveRun, this.#problemOf(kind, key)),
        answered: (answer, hasCopy) => {
          if (answer.type === 'failed') return refused(errorOf(`${kind}/${key}`, answer));
          detach?.();
          resolve(read(answer, hasCopy));
        },
      });
    });
  }

  /** Only what changes the state needs the order of the events. */
  #laneOf({ type }: EntityRequest): string {
    // These may take long, and must not hold back others.
    if (type === 'next') return this.#nextId();
    // These come back when the store fails. Events would then wait for all open questions.
    return type === 'read' || type === 'retry' ? 'calls' : 'events';
  }

  /** Why no answer came. */
  #silence(kind: string): EntityErrorReason {
    const { mesh } = this.#host;
    if (mesh === null) return 'stopped';
    return mesh.routes.isServed(kind) ? 'timeout' : 'not_served';
  }

  /** For example, that this node cannot reach the store. */
  #problemOf(kind: string, key: string): unknown {
    const { mesh, shardOf } = this.#host;
    const stranger = mesh?.routes.strangerOf(kind, shardOf(key));
    if (stranger === undefined) return mesh?.routes.problemOf(kind);
    const problem = `${stranger} has the entity, and this node has no connection to it`;
    return new Error(`${problem}: start both with common \`seeds\``);
  }

  #nextId(): string {
    this.#last += 1;
    return `${this.#name}${this.#last.toString(36)}`;
  }
}
