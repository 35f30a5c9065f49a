/**
 * One simulated node that serves kinds made by `defineKind`. Its methods advance the virtual time
 * until their calls have settled.
 */

import { onTestFinished } from 'vitest';
import {
  type AnyActorLogic,
  type AnyEventObject,
  type AnyStateMachine,
  createMachine,
  type EventObject,
  type MachineContext,
  type MetaObject,
  type NonReducibleUnknown,
  type ParameterizedObject,
  type ProvidedActor,
} from 'xstate';
import { type AnyKind, type EntityStore, entities } from '../../../src/durable/index.ts';
import { createSimulation, type Simulation } from '../../../src/testing/index.ts';

export class KindNode {
  readonly sim: Simulation;
  /** The kinds that the node serves after its next start. */
  kinds: readonly AnyKind[];
  /** The messages of the events `entity.troubled`. */
  readonly troubles: string[] = [];
  /** The errors with which steps have given up. */
  readonly lastErrors: string[] = [];

  private constructor(kinds: readonly AnyKind[], stores: Record<string, EntityStore>) {
    this.kinds = kinds;
    this.sim = createSimulation({
      seed: 1,
      nodes: 1,
      onStart: ({ cluster }) => {
        for (const kind of this.kinds)
          entities(cluster, kind, { store: stores[kind.name], ifIncompatible: 'serve' });
        cluster.events$.subscribe((event) => {
          if (event.type === 'entity.troubled') this.troubles.push(String(event.error));
          if (event.type === 'step.failed' && event.retryAt === null)
            this.lastErrors.push(String(event.error));
        });
      },
    });
  }

  /**
   * `stores` maps the name of a kind to its store, for the kinds that do not use the simulation's
   * store.
   */
  static async start(
    kinds: readonly AnyKind[],
    stores: Record<string, EntityStore> = {},
  ): Promise<KindNode> {
    const site = new KindNode(kinds, stores);
    onTestFinished(() => site.sim.dispose());
    site.sim.start();
    await site.sim.waitForConvergence();
    await site.sim.advance(100);
    return site;
  }

  of<TKind extends AnyKind>(kind: TKind) {
    // biome-ignore lint/suspicious/noExplicitAny: tests here use events that no type declares
    return entities<any>(this.sim.node('n1').cluster, { name: kind.name }) as any;
  }

  /** Resolves to the value or the error of a call, once the messages it has caused have run. */
  async run(call: Promise<unknown>): Promise<unknown> {
    const outcome = await this.sim.settle(call.catch((error) => error));
    await this.sim.advance(1_500);
    return outcome;
  }

  create(kind: AnyKind, key: string, input?: unknown, options?: object) {
    return this.run(this.of(kind).create(key, input, options));
  }

  ask(kind: AnyKind, key: string, type: string, fields: object = {}) {
    return this.run(
      this.of(kind)
        .get(key)
        .ask({ type, ...fields }),
    );
  }

  // biome-ignore lint/suspicious/noExplicitAny: the contexts have no declared types
  snapshot(kind: AnyKind, key: string): Promise<any> {
    return this.sim.settle(this.of(kind).get(key).snapshot());
  }

  /** The dead letters of all kinds, as `kind/key reason`. */
  async letters(): Promise<readonly string[]> {
    const all: string[] = [];
    for (const kind of this.kinds) {
      const found = await this.sim.settle<{ key: string; reason: string }[]>(
        this.of(kind).deadLetters(),
      );
      all.push(...found.map(({ key, reason }) => `${kind.name}/${key} ${reason}`));
    }
    return all;
  }

  /** Kills the process, and starts the next one. */
  async crash(downMs = 0): Promise<void> {
    this.sim.kill('n1', { power: false });
    await this.sim.advance(downMs);
    this.sim.start('n1');
    await this.sim.advance(3_000);
  }
}

type Config = Parameters<
  typeof createMachine<
    MachineContext,
    AnyEventObject,
    ProvidedActor,
    ParameterizedObject,
    ParameterizedObject,
    string,
    string,
    unknown,
    NonReducibleUnknown,
    EventObject,
    MetaObject
  >
>[0];

/** A machine with named actors, and without the strict types of `setup`. */
export function machineWith(
  actors: Record<string, AnyActorLogic>,
  config: Config,
): AnyStateMachine {
  return createMachine(config, { actors });
}
