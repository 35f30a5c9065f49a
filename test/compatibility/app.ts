/**
 * Runs a test's own program on a node or guest of any build since 0.1.0-c. `MixedCluster` starts them:
 *
 *     const program = ({ cluster, durable, xstate }: AppScene) => {
 *       const kind = durable.defineKind({ name: 'jobs', machine: xstate.createMachine({}) });
 *       return { jobs: durable.entities(cluster, kind) };
 *     };
 *     const old = await site.startApp('0.2.0', 'a', program);
 *     const today = await site.startApp('today', 'b', program);
 *     const keyOn = await site.keysOf('jobs', [old, today]);
 *     await today.call(async ({ jobs }, key) => void (await jobs.create(key)), keyOn(old));
 *
 * Only the source of a program or task is sent to the process, so it can use neither imports nor
 * variables of its test. Arguments and results are structured clones.
 */
import type { Place } from './kinds.mjs';
import type { Member, Scene } from './member.ts';

/** The argument of a program. It contains the modules of the process's build, typed as today's. */
export interface AppScene extends Scene {
  /** The name that the test gave this process. */
  readonly name: string;
  readonly isGuest: boolean;
  /** Opens another handle to the cluster's store, which `check` needs. */
  newStore(): ReturnType<Scene['openStore']>;
  /**
   * Appends an entry to `site.effects()`, a log that all processes share and that survives a kill.
   */
  record(what: string, key: string): void;
}

/** A test's program. `input` is the `input` option with which it was started, if any. */
export type AppProgram<T, TInput = never> = (scene: AppScene, input?: TInput) => T;

export interface App<T> {
  /** Runs the task in the process, with what the program has returned. */
  call<TArgs extends readonly unknown[], TResult>(
    task: (app: Awaited<T>, ...args: TArgs) => TResult,
    ...args: TArgs
  ): Promise<Awaited<TResult>>;
}

interface Setting extends Place {
  readonly name: string;
  readonly isGuest: boolean;
  readonly clusterSecret?: string;
  readonly input?: unknown;
}

export async function runApp<TMember extends Member, T>(
  member: TMember,
  program: AppProgram<T>,
  setting: Setting,
): Promise<TMember & App<T>> {
  await member.run(startProgram, String(program), setting);
  const call: App<T>['call'] = (task, ...args) =>
    member.run(
      (scene, source, given) =>
        new Function(`return ${source}`)()(Reflect.get(scene, 'app'), ...given),
      ...([String(task), args] as const),
    );
  return Object.assign(member, { call });
}

/** Runs in the process of the member. */
async function startProgram(scene: Scene, source: string, setting: Setting): Promise<void> {
  const { build, chartmesh, openStore, appendFileSync } = scene;
  const { store, effects, name, isGuest, clusterSecret = '' } = setting;
  const newStore = () => openStore(store);
  const cluster = isGuest
    ? await chartmesh.createGuest({ store: await newStore(), clusterSecret })
    : scene.cluster;
  const record = (what: string, key: string) =>
    appendFileSync(effects, `${JSON.stringify({ build, what, key })}\n`);
  const given = { ...scene, cluster, actors: cluster.actors, name, isGuest, newStore, record };
  Object.assign(scene, { app: await new Function(`return ${source}`)()(given, setting.input) });
}
