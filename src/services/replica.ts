/// <reference lib="esnext.disposable" preserve="true" />
/** Starts, replaces and stops the replicas of this node. */
import type { ActorNode } from '../actors/actor-node.ts';
import type { Actors } from '../actors/actors.ts';
import { checkOptions } from '../actors/arguments.ts';
import type { Association } from '../actors/association/association.ts';
import { timeLimitMs } from '../actors/association/deadlines.ts';
import { serviceGroup } from '../actors/names/service-groups.ts';
import { ActorLimitError, InvalidArgumentError, NameError } from '../errors/actors.ts';
import { ClusterNotStartedError, preview } from '../errors.ts';
import { SERVICES } from '../limits/services.ts';
import { doneWithin } from '../support/timers.ts';
import { checkedSlots, checkedWaits, type ReplicaOptions } from './concurrency.ts';
import { checkedMethods, checkServiceName } from './methods.ts';
import { ReplicaActor } from './replica-actor.ts';

/** The handle of the methods that one call of `actors.serve` has made available. */
export class ServiceReplica {
  /** The name of the service. */
  readonly name: string;
  readonly #actor: ReplicaActor;
  readonly #methods: ReplicaActor['methods'];
  #stopped: Promise<void> | undefined;

  /** @internal */
  constructor(actor: ReplicaActor) {
    this.name = actor.service;
    this.#actor = actor;
    this.#methods = actor.methods;
  }

  /**
   * Stops this replica while its node keeps running, and resolves once its calls have ended. Calls
   * in transit still run, or go to another replica. A stopping node stops its replicas
   * automatically. Once the last replica is stopping, its running methods can no longer `ask` their
   * own service, so they should call the other method directly as a function.
   *
   * The calls that wait for the node's thread all start first. Calls that are still running
   * `timeoutMs` (default 5,000) after that fail with the reason `stopped`. Their signals are
   * aborted, and the node warns with `CHARTMESH_DRAIN_TIMEOUT`.
   *
   * It does nothing if the node has stopped, or if `serve` has replaced these methods. A second
   * call of `stop` waits for the first one.
   *
   * @throws InvalidArgumentError
   */
  async stop(options: { readonly timeoutMs?: number | undefined } = {}): Promise<void> {
    checkOptions('stop', options, ['timeoutMs']);
    const timeoutMs = timeLimitMs(options.timeoutMs);
    const actor = this.#actor;
    if (actor.methods === this.#methods && !actor.hasEnded)
      this.#stopped ??= drain(actor, timeoutMs);
    await this.#stopped;
  }

  /** Calls `stop` at the end of the block that declares this object with `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }
}

/** Implements `actors.serve`. */
export async function serve(
  actors: Actors,
  name: string,
  given: unknown,
  options: ReplicaOptions = {},
): Promise<ServiceReplica> {
  checkServiceName('service', name);
  const methods = checkedMethods(name, given);
  checkOptions('serve', options, ['concurrency', 'maxWaitMs', 'ifServed']);
  const { ifServed } = options;
  if (ifServed !== undefined && ifServed !== 'keep' && ifServed !== 'replace') {
    const text = `ifServed must be 'keep' or 'replace', got ${preview(ifServed)}`;
    throw new InvalidArgumentError(text, 'ifServed');
  }
  const slots = checkedSlots(options, [...methods.keys()]);
  const waits = checkedWaits(options, [...slots.keys()]);
  await actors.whenStarted();
  if (actors.isGathering) throw new ClusterNotStartedError();
  const node = actors.running();
  if (node.isGuest) {
    throw new InvalidArgumentError(
      `a guest can call services, but cannot serve ${preview(name)}. Start a node with Cluster.start()`,
    );
  }
  // A reload keeps the actor, so that calls in transit reach it and its keys stay with it.
  const present = node.replicas.get(name);
  if (present && ifServed === undefined) {
    throw new InvalidArgumentError(
      `this node already serves ${preview(name)}: choose another name, or stop that replica first. For hot reload, pass { ifServed: 'replace' }`,
    );
  }
  if (present instanceof ReplicaActor && ifServed === 'keep') {
    await announced(node);
    return new ServiceReplica(present);
  }
  if (!present && node.table.isFull(node.limits.maxActors)) {
    throw new ActorLimitError(node.self.id, 'maxActors');
  }
  const actor = present instanceof ReplicaActor ? present : new ReplicaActor(node, name);
  const groups = ['', ...methods.keys()].map((method) => serviceGroup(name, method));
  if (!node.directory.setGroups(actor.number, groups)) {
    if (!present) actor.stop();
    throw new NameError(name, 'full');
  }
  for (const each of new Set(slots.values())) node.ports.clock.watchInvariants?.(each);
  actor.replace(methods, slots, waits);
  node.replicas.set(name, actor);
  const replica = new ServiceReplica(actor);
  // A deploy may stop the previous replica as soon as this one reports that it is ready.
  await announced(node);
  return replica;
}

async function drain(actor: ReplicaActor, timeoutMs: number): Promise<void> {
  const { node, service } = actor;
  node.replicas.delete(service);
  actor.beginStop();
  node.directory.setGroups(actor.number, []);
  const finished = announced(node).then(() => {
    actor.methods = new Map();
    return actor.settled();
  });
  // The time limit counts from the end of the backlog, which calls in transit may still extend.
  const { clock } = node.ports;
  let leftMs = timeoutMs;
  while (leftMs > 0 && !(await doneWithin(leftMs, finished, clock)))
    leftMs = timeoutMs - actor.sinceBacklogMs;
  const running = actor.finiteCount;
  if (running > 0 && !actor.hasEnded) {
    const message =
      `the service ${preview(service)} stops with unfinished work (running calls: ${running}). ` +
      'Raise the `timeoutMs` of its `stop`, or make the methods shorter';
    node.host.warn([{ code: 'CHARTMESH_DRAIN_TIMEOUT', message }]);
  }
  actor.stop();
}

/**
 * Resolves once the connected nodes know this node's groups. Any ask to a node's built-in actor
 * shows that, because it is queued behind the changes. Guests are asked last, since they learn of
 * the changes through another node.
 */
async function announced(node: ActorNode): Promise<void> {
  const confirmed = (peer: Association) =>
    new Promise((resolve) => peer.callSystem(['entries.all'], SERVICES.announceMs, resolve));
  const peers = [...node.linked()].filter(({ nodeId }) => !node.host.isSuspect(nodeId));
  await Promise.all([node.loopback, ...peers.filter(({ isGuest }) => !isGuest)].map(confirmed));
  await Promise.all(peers.filter(({ isGuest }) => isGuest).map(confirmed));
}
