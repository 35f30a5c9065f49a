/** The caller's side of a service. */

import type { Observable } from 'rxjs';
import type { ActorNode } from '../actors/actor-node.ts';
import type { Actors } from '../actors/actors.ts';
import { checkNodeId, checkOptions } from '../actors/arguments.ts';
import type { AskOptions } from '../actors/association/association.ts';
import { checkAskOptions, timeLimitMs, usableSignal } from '../actors/association/deadlines.ts';
import { checkChoice, GroupRoute, type MemberChoice } from '../actors/group-route.ts';
import { serviceGroup } from '../actors/names/service-groups.ts';
import { currentAndChanges } from '../actors/refs/observe.ts';
import type { Ref } from '../actors/refs/ref.ts';
import { copyOfMessage, copyOfOptions } from '../codec/copy.ts';
import { KeptMessage } from '../codec/kept-message.ts';
import { trackCall } from '../errors/first-calls.ts';
import { ClusterNotStartedError } from '../errors.ts';
import { SERVICES } from '../limits/services.ts';
import type { NodeId } from '../membership/node-id.ts';
import { onAbort } from '../support/on-abort.ts';
import { systemClock } from '../system/clock.ts';
import { isExiting } from '../system/signals.ts';
import { outerCallOf } from './call-argument.ts';
import { noReplicaError, noReplicaOnNodeError, notRunningError } from './call-errors.ts';
import { KeyedCall, KeyOrder } from './key-order.ts';
import { checkServiceName, type ServiceMethod, type ServiceMethods } from './methods.ts';
import { type OutgoingCall, sendCall } from './outgoing-call.ts';
import { writeNodeRequest, writeRequest } from './protocol.ts';
import { ReplicaHealth } from './replica-health.ts';
import { ServiceStream, type StreamItem } from './service-stream.ts';
import { StreamReader } from './stream-reader.ts';

/** The options of a call. You can also pass the `ServiceCall` that a method has received. */
export interface ServiceAskOptions extends AskOptions {
  /** Values that belong to the whole request, such as its user. The method gets `call.meta`. */
  readonly meta?: object | undefined;
  /**
   * Which replica gets the call. Default 'roundRobin'. With `{ key }`, calls with the same key go
   * to the same replica for all methods that it has, even if that replica keeps failing.
   */
  readonly by?: MemberChoice | undefined;
  /**
   * The id of the node whose replica gets the call, as `replicas$` lists it. It overrides `by`, and
   * the call never goes to another replica. If that node has none, the call fails with
   * `EmptyGroupError`.
   */
  readonly node?: string | undefined;
}

/**
 * The defaults for the calls of a handle. The options of a call take precedence. A `ServiceCall`
 * always has a `timeoutMs` and never a `by`, so a nested call keeps its caller's deadline.
 */
export interface ServiceOptions {
  /** Which replica gets a call. Default 'roundRobin'. 'leastPending' avoids a slow replica. */
  readonly by?: MemberChoice | undefined;
  /** In milliseconds. Default 5,000 for `ask`, and 60,000 for each item of `stream`. */
  readonly timeoutMs?: number | undefined;
}

/** The input may be omitted if the method accepts `undefined`. */
type CallArguments<TInput> = undefined extends TInput
  ? [input?: TInput, options?: ServiceAskOptions]
  : [input: TInput, options?: ServiceAskOptions];

/** The names of methods may come from URLs, so a handle caches only this many of their groups. */
const MAX_CACHED_GROUPS = 1_000;

/**
 * A handle that calls the methods of a service. It needs no closing, may be created before the node
 * starts, and stays valid when the node restarts.
 */
export class Service<TMethods extends ServiceMethods<TMethods> = Record<string, ServiceMethod>> {
  readonly name: string;
  readonly #actors: Actors;
  readonly #by: MemberChoice;
  readonly #timeoutMs: number | undefined;
  readonly #groups = new Map<string, string>();
  #replicas: Observable<readonly NodeId[]> | undefined;

  /** @internal */
  constructor(name: string, actors: Actors, defaults: ServiceOptions = {}) {
    checkServiceName('service', name);
    checkOptions('service', defaults, ['by', 'timeoutMs']);
    const { by = 'roundRobin', timeoutMs } = defaults;
    checkChoice(by);
    this.#by = by;
    this.#timeoutMs = timeoutMs === undefined ? undefined : timeLimitMs(timeoutMs);
    this.name = name;
    this.#actors = actors;
  }

  /**
   * Emits the ids of the nodes that serve this service, on subscription and at each change. The
   * list is empty while this node does not run. A stopping node stays in the list while it waits
   * for `waitUntil`, because it can then still be called with the option `node`.
   */
  get replicas$(): Observable<readonly NodeId[]> {
    const group = serviceGroup(this.name);
    this.#replicas ??= currentAndChanges(
      () => this.#actors.directory?.groups.members(group).map(({ nodeId }) => nodeId) ?? [],
      (changed) => this.#actors.directoryWatch.onGroup(group, changed),
    );
    return this.#replicas;
  }

  /**
   * Calls a method on one of the replicas that have it, and resolves to a copy of its result. The
   * default timeout is that of the handle, or else 5,000 ms.
   *
   * A call runs at most once. If a replica refuses it before it runs, as a stopping one does, it
   * goes to another replica. It keeps the input and the `meta` with which it was made, so you may
   * reuse those objects at once.
   *
   * See `docs/reference/services.md` for the errors, and for how broken replicas are skipped.
   *
   * @throws ServiceError, AskError, EmptyGroupError, NotSerializableError, OverloadedError,
   * InvalidArgumentError, ClusterNotStartedError
   */
  ask<TName extends keyof TMethods & string>(
    method: TName,
    ...rest: CallArguments<Parameters<NonNullable<TMethods[TName]>>[0]>
  ): Promise<Awaited<ReturnType<NonNullable<TMethods[TName]>>>>;
  ask(method: string, input?: unknown, options?: ServiceAskOptions): Promise<unknown> {
    return trackCall(this.#ask(method, input, options ?? {}));
  }

  /**
   * Calls a method that returns an async iterable, a Readable or a web stream, and returns its
   * items. Any other result is the only item. The call begins when you begin to read, and is
   * cancelled when you leave the loop, unsubscribe or abort the signal.
   *
   * `timeoutMs` is the longest wait for each item. Its default is that of the handle, or else
   * 60,000 ms. Pass `Infinity` for a subscription, and a signal to limit the whole stream. The
   * errors of `ask` are thrown by a read, after the items that have arrived.
   *
   * See `docs/reference/streams.md` for the exact rules.
   *
   * @example
   * ```ts
   * import { Cluster } from 'chartmesh';
   *
   * const methods = {
   *   async *words(text: string) {
   *     yield* text.split(' ');
   *   },
   * };
   * await Cluster.start({ nodeName: 'a', host: '127.0.0.1' });
   * await Cluster.actors.serve('text', methods);
   * const text = Cluster.actors.service<typeof methods>('text');
   * for await (const word of text.stream('words', 'one at a time')) console.log(word);
   * await Cluster.stop();
   * ```
   */
  stream<TName extends keyof TMethods & string>(
    method: TName,
    ...rest: CallArguments<Parameters<NonNullable<TMethods[TName]>>[0]>
  ): ServiceStream<StreamItem<Awaited<ReturnType<NonNullable<TMethods[TName]>>>>>;
  stream(method: string, input?: unknown, options?: ServiceAskOptions): ServiceStream<unknown> {
    const reader = new StreamReader(() => `${this.name}.${method}`);
    const maxBytes = this.#actors.openLife?.node.limits.maxMessageBytes;
    const [ownInput, own] = [copyOfMessage(input, maxBytes), copyOfOptions(options, maxBytes)];
    return new ServiceStream(this.name, reader, (mayHold) => ({
      clock: this.#actors.openLife?.ports.clock ?? systemClock,
      done: trackCall(this.#ask(method, ownInput, own ?? {}, reader), mayHold),
    }));
  }

  #ask(
    method: string,
    input: unknown,
    given: ServiceAskOptions,
    reader?: StreamReader,
  ): Promise<unknown> {
    try {
      return this.#send(method, input, given, reader);
    } catch (error) {
      return Promise.reject(error);
    }
  }

  #send(
    method: string,
    input: unknown,
    given: ServiceAskOptions,
    reader?: StreamReader,
  ): Promise<unknown> {
    const group = this.#groupOf(method);
    const outer = reader ? undefined : outerCallOf(given);
    const options: ServiceAskOptions = outer?.withoutSignal() ?? given;
    checkAskOptions(options, 'by', 'meta', 'node');
    const { by = this.#by, meta, node, signal, timeoutMs: givenMs = this.#timeoutMs } = options;
    checkChoice(by);
    const request = new KeptMessage(writeRequest(method, input, meta));
    if (node !== undefined) {
      checkNodeId(node, 'node');
      request.value = writeNodeRequest(request.value);
    }
    const timeoutMs = timeLimitMs(
      reader && givenMs === undefined ? SERVICES.itemTimeoutMs : givenMs,
    );
    const run = this.#actors.openLife;
    if (!run) throw notRunningError(this.#actors.directory !== undefined);
    const { clock, counters } = run.ports;
    const { groups } = run.node.directory;
    const health = new ReplicaHealth(groups, clock, this.name, group);
    const route = node === undefined ? new GroupRoute(run, group, by, health) : undefined;
    const replica = route
      ? route.choose()
      : callableIn(run.node, serviceGroup(this.name)).find(({ nodeId }) => nodeId === node);
    const isKnown = route ? replica !== undefined : groups.members(group).length > 0;
    const measured = counters.probe?.calling?.(this.name, method, isKnown);
    if (!replica) {
      if (route) run.node.emptyAsks.add(group);
      const error = route
        ? noReplicaError(groups, this.name, method)
        : noReplicaOnNodeError(groups, this.name, method, node);
      measured?.end(error);
      throw error;
    }
    const calledAt = clock.now();
    if (reader) reader.timeoutMs = timeoutMs;
    const keyed =
      route && typeof by === 'object'
        ? new KeyedCall(KeyOrder.of(run.node, this.name), by.key, method, groups.members(group))
        : undefined;
    const call: OutgoingCall = {
      run,
      service: this.name,
      method,
      request,
      health,
      route,
      keyed,
      reader,
      measured,
      given,
      outer: outer?.replyTo,
      calledAt,
      deadline: calledAt + timeoutMs,
      timeoutMs,
      signal,
    };
    return sendCall(call, replica);
  }

  /**
   * Resolves once this node knows a replica that has the method. The default timeout is 30,000 ms.
   * If `signal` is aborted, the promise rejects with the signal's reason. A wait of 15 seconds
   * causes the warning `CHARTMESH_NO_REPLICA`. If a signal ends the process meanwhile, the
   * promise stays pending.
   *
   * @throws EmptyGroupError (the timeout has expired), InvalidArgumentError,
   * ClusterNotStartedError (the node is not running, or has stopped during the wait)
   */
  async waitFor(method: keyof TMethods & string, options: AskOptions = {}): Promise<void> {
    const group = this.#groupOf(method);
    checkAskOptions(options);
    const timeoutMs = timeLimitMs(options?.timeoutMs ?? SERVICES.waitMs);
    const signal = usableSignal(options?.signal);
    const actors = this.#actors;
    await actors.whenStarted();
    const node = actors.running();
    const { clock } = node.ports;
    const isServed = () => callableIn(node, group).length > 0;
    if (isServed()) return;
    const cleanups: (() => void)[] = [];
    const isFound = await new Promise<boolean>((resolve) => {
      const giveUp = () => resolve(false);
      const timer = clock.setTimeout(giveUp, timeoutMs);
      cleanups.push(() => clock.clearTimeout(timer), node.stops.add(giveUp));
      cleanups.push(actors.directoryWatch.onGroup(group, () => isServed() && resolve(true)));
      const reminder = clock.setTimeout(() => this.#warnOfWait(node, method), SERVICES.longWaitMs);
      cleanups.push(() => clock.clearTimeout(reminder));
      if (signal) cleanups.push(onAbort(signal, giveUp));
    });
    for (const cleanup of cleanups) cleanup();
    if (isFound) return;
    if (signal?.aborted) throw signal.reason;
    // A rejection would usually be unhandled, and make the stop on a signal look like a crash.
    if (node.isOver && isExiting()) await new Promise(() => {});
    if (node.isOver) throw new ClusterNotStartedError();
    throw noReplicaError(node.directory.groups, this.name, method, timeoutMs);
  }

  #warnOfWait(node: ActorNode, method: string): void {
    const error = noReplicaError(node.directory.groups, this.name, method, SERVICES.longWaitMs);
    const message = `\`waitFor\` is still waiting. ${error.message}`;
    node.host.warn([{ code: 'CHARTMESH_NO_REPLICA', message }]);
  }

  #groupOf(method: string): string {
    const known = this.#groups.get(method);
    if (known !== undefined) return known;
    checkServiceName('method', method);
    const group = serviceGroup(this.name, method);
    if (this.#groups.size < MAX_CACHED_GROUPS) this.#groups.set(method, group);
    return group;
  }
}

/** The members of a group. A stopping node can still call its own, which have left the group. */
function callableIn({ directory }: ActorNode, group: string): readonly Ref[] {
  const [members, former] = [
    directory.groups.members(group),
    directory.formerGroups.members(group),
  ];
  return former.length === 0 ? members : [...members, ...former];
}
