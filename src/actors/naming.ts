/** Registers and finds names and groups. The node of an actor decides about the actor's names. */

import { AskError, NameError, NameTakenError } from '../errors/actors.ts';
import type { NodeId } from '../membership/node-id.ts';
import type { Actors, NodeRun } from './actors.ts';
import type { AskOptions, Association } from './association/association.ts';
import type { SystemAsk } from './association/system-messages.ts';
import type { Directory } from './names/directory.ts';
import { isActorName } from './names/entry.ts';
import { Ref } from './refs/ref.ts';

/** `cluster`: every node knows the name. `node`: only the node of the actor does. */
export type NameScope = 'node' | 'cluster';

export class Naming {
  readonly #actors: Actors;

  constructor(actors: Actors) {
    this.#actors = actors;
  }

  /** Names and groups. Undefined before the first start. */
  get directory(): Directory | undefined {
    return this.#actors.directory;
  }

  /** The current run of this node. Null while the node is stopped. */
  get run(): NodeRun | null {
    return this.#actors.openLife;
  }

  /** Rejects with NameTakenError, NameError, OverloadedError or ClusterNotStartedError. */
  async register(name: string, ref: Ref, scope: NameScope, options?: AskOptions): Promise<void> {
    this.#actors.running();
    // Check here too, since the actor's node may not know the holder yet.
    const holder = scope === 'cluster' ? this.holder(name, scope) : undefined;
    if (holder && !holder.equals(ref)) throw new NameTakenError(name, holder);
    const request = ['register', scope, name, ref.number] as const;
    checkEntered(name, await this.#change(name, ref, request, options));
  }

  /** Adds an actor to a group. Rejects as `register` does. */
  async join(group: string, ref: Ref, options?: AskOptions): Promise<void> {
    checkEntered(group, await this.#change(group, ref, ['join', group, ref.number], options));
  }

  async leave(group: string, ref: Ref, options?: AskOptions): Promise<boolean> {
    return (await this.#change(group, ref, ['leave', group, ref.number], options)) === true;
  }

  /** Removes a name of the cluster, wherever its actor runs. */
  async unregister(name: string, options?: AskOptions): Promise<boolean> {
    this.#actors.running();
    const holder = this.holder(name, 'cluster');
    if (!holder) return false;
    return (await this.#change(name, holder, ['unregister', 'cluster', name], options)) === true;
  }

  /** Removes a name of scope 'node', by default on this node. */
  async unregisterOn(name: string, on: NodeId | undefined, options?: AskOptions): Promise<boolean> {
    return (await this.#askOn(on, name, ['unregister', 'node', name], options)) === true;
  }

  /** The actor with the name, as this node knows it. */
  holder(name: string, scope: NameScope): Ref | undefined {
    return scope === 'node' ? this.directory?.locals.get(name) : this.directory?.names.holder(name);
  }

  async holderOn(name: string, on: NodeId, options?: AskOptions): Promise<Ref | undefined> {
    const found = await this.#askOn(on, name, ['whereis', name], options);
    return found instanceof Ref ? found : undefined;
  }

  /** Sorted by name. */
  all(scope: NameScope): ReadonlyMap<string, Ref> {
    if (scope === 'cluster') return this.directory?.names.all() ?? new Map();
    const locals = [...(this.directory?.locals ?? [])];
    return new Map(locals.sort(([a], [b]) => (a < b ? -1 : 1)));
  }

  #askOn(on: NodeId | undefined, name: string, request: SystemAsk, options?: AskOptions) {
    const node = this.#actors.running();
    const association = on === undefined ? node.loopback : node.association(on);
    if (!association) throw new NameError(name, 'node_down');
    return ask(name, association, request, options);
  }

  /** Asks the node of the actor, which notifies all peers before its answer. */
  async #change(name: string, ref: Ref, request: SystemAsk, options?: AskOptions) {
    this.#actors.running();
    const association = this.#actors.associationTo(ref.nodeId, ref.uid);
    const answer = await ask(name, association, request, options);
    const { endpoints, isGuest } = this.#actors.running();
    // A guest (a client that is not a member of the cluster) is not one of those peers. It receives
    // all names from a single node, its home node, so wait until that node has sent its updates.
    if (isGuest) await endpoints.whenAnnounced();
    return answer;
  }
}

async function ask(name: string, node: Association, request: SystemAsk, options?: AskOptions) {
  checkName(name);
  try {
    return await node.askSystem(request, options);
  } catch (error) {
    if (!(error instanceof AskError)) throw error;
    const { reason } = error;
    const isKnown = reason === 'timeout' || reason === 'node_down' || reason === 'cancelled';
    throw new NameError(name, isKnown ? reason : 'failed', { cause: error.cause ?? error });
  }
}

/** Throws NameError for a value that cannot be the name of an actor or a group. */
export function checkName(name: string): void {
  if (!isActorName(name)) throw new NameError(name, 'invalid');
}

/** Throws the error for a refused name. The answer comes from another node and may be anything. */
function checkEntered(name: string, answer: unknown): void {
  const [outcome, holder]: readonly unknown[] = Array.isArray(answer) ? answer : [];
  if (outcome === 'done') return;
  if (outcome === 'taken' && holder instanceof Ref) throw new NameTakenError(name, holder);
  if (outcome === 'invalid' || outcome === 'no_actor' || outcome === 'full') {
    throw new NameError(name, outcome);
  }
  throw new NameError(name, 'failed');
}
