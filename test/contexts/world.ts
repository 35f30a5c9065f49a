/** Two nodes, and callers who each have their own store in an `AsyncLocalStorage`. */
import { AsyncLocalStorage } from 'node:async_hooks';
import { afterAll, expect } from 'vitest';
import { memoryStore } from '../../src/durable/index.ts';
import type { ClusterConfig } from '../../src/index.ts';
import { LocalNode } from '../support/local-node.ts';

export const CALLERS = ['ann', 'bob', 'cid'];
export const LONG = { timeoutMs: 60_000 };

export class World {
  readonly users = new AsyncLocalStorage<string>();
  /** The store that each call of `see` has found. */
  readonly seen: string[] = [];
  readonly store = memoryStore();
  /** The node that runs the code, and the node that calls it. They may be the same. */
  there!: LocalNode['cluster'];
  here!: LocalNode['cluster'];

  /** Notes the present store, and then enters one that no other code may see. */
  readonly see = (): true => {
    this.seen.push(this.users.getStore() ?? 'none');
    this.users.enterWith('leaked');
    return true;
  };

  async start(isRemote: boolean): Promise<void> {
    this.there = await this.node('there');
    this.here = isRemote ? await this.join('here') : this.there;
  }

  async node(nodeName: string, config: Partial<ClusterConfig> = {}) {
    return (await LocalNode.start({ nodeName, store: this.store, ...config })).cluster;
  }

  async join(nodeName: string, config: Partial<ClusterConfig> = {}) {
    const cluster = await this.node(nodeName, { seeds: [this.there.getLocalNodeId()], ...config });
    await expect.poll(() => cluster.getConnectedNodes().length, { interval: 5 }).toBeGreaterThan(0);
    return cluster;
  }

  /** Calls `call` for all callers in one tick, and checks that each keeps its own store. */
  async asEach<T>(call: (name: string) => T): Promise<Awaited<T>[]> {
    const own = async (name: string) => {
      const called = call(name);
      expect(this.users.getStore()).toBe(name);
      const result = await called;
      expect(this.users.getStore()).toBe(name);
      return result;
    };
    return Promise.all(CALLERS.map((name) => this.users.run(name, own, name)));
  }

  /** Resolves to the first `count` stores that were seen, sorted. */
  async stores(count = CALLERS.length): Promise<string[]> {
    await expect.poll(() => this.seen.length, { interval: 5 }).toBeGreaterThanOrEqual(count);
    return this.seen.slice(0, count).sort();
  }
}

/** Test files share a process, so the stores of the worlds are disabled after the file. */
export function worlds(): (isRemote: boolean) => Promise<World> {
  const all: World[] = [];
  afterAll(() => {
    for (const { users } of all) users.disable();
  });
  return async (isRemote) => {
    const world = new World();
    all.push(world);
    await world.start(isRemote);
    return world;
  };
}
