/** Starts a node of any build in a child process, which runs member-program.mjs. */
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import type { appendFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import type { Observable } from 'rxjs';
import type * as xstate from 'xstate';
import { fork } from '../../harness/child-process.mjs';
import { type Release, releaseFolder } from '../../harness/release.mjs';
import type * as durable from '../../src/durable/index.ts';
import type * as chartmesh from '../../src/index.ts';
import type { ClusterConfig, ClusterEvent, LocalCluster, NodeId } from '../../src/index.ts';
import type * as machine from '../../src/machine.ts';
import type * as rooms from '../../src/rooms/index.ts';
import type * as sharding from '../../src/sharding/index.ts';
import type { Kinds, Place } from './kinds.mjs';
import type { Shop } from './shop.mjs';

const PROGRAM = fileURLToPath(new URL('member-program.mjs', import.meta.url));
const TODAY = fileURLToPath(new URL('../..', import.meta.url));
const ANSWER_LIMIT_MS = 45_000;

export type Build = Release | 'today';

export const folderOf = (build: Build) => (build === 'today' ? TODAY : releaseFolder(build));

/** The first argument of a task, in the process of the node. */
export interface Scene {
  readonly build: Build;
  readonly chartmesh: typeof chartmesh;
  /** The releases before 0.1.0-c lack this. */
  readonly machine: typeof machine;
  readonly xstate: typeof xstate;
  readonly appendFileSync: typeof appendFileSync;
  readonly cluster: LocalCluster;
  readonly actors: LocalCluster['actors'];
  readonly sharding: typeof sharding;
  /** The releases before 1.0.0 lack this. */
  readonly rooms: typeof rooms.rooms;
  readonly durable: typeof durable;
  /** The entities of the tests of an upgrade. */
  readonly kinds: Kinds;
  /** Kinds that are declared with `defineKind`, which the releases before 0.1.0-c cannot serve. */
  readonly shop: Shop;
  /** The machine of the behavior `counter`. */
  readonly counter: xstate.AnyStateMachine;
  /** Replays all events since the process began. */
  readonly events$: Observable<ClusterEvent>;
  /** Transports that one task opens and a later task closes. */
  readonly serving: sharding.MeshTransport[];
  openStore(store: Place['store']): Promise<durable.EntityStore>;
  /** Imports an entry of the build, such as `web`. */
  load<T>(entry: string): Promise<T>;
  /** Registers a tracer that exports nothing, and calls `telemetry`. */
  startTracing(): Promise<void>;
  /** Resolves to the first accepted value; rejects after 30 seconds. */
  until<T>(values$: Observable<T>, accept: (value: T) => boolean): Promise<T>;
}

export type StartedMember = Member & { readonly id: NodeId };

interface Reply {
  readonly number: number;
  readonly value?: unknown;
  readonly error?: { readonly message: string };
}

export class Member {
  readonly #process: ChildProcess;
  readonly #replies = new Map<number, (reply: Reply) => void>();
  #tasks = 0;
  /** Error output of the process, printed with a failure. */
  #log = '';

  private constructor(build: Build, namespace?: string) {
    this.#process = fork(PROGRAM, [folderOf(build), build], {
      serialization: 'advanced',
      // `ip` replaces itself with the program, so the process id is the id of the node's process.
      ...(namespace === undefined
        ? { execArgv: [] }
        : { execPath: 'ip', execArgv: ['netns', 'exec', namespace, process.execPath] }),
      stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
    });
    // Each running task listens for the exit of the process.
    this.#process.setMaxListeners(0);
    this.#process.stderr?.setEncoding('utf8').on('data', (text: string) => {
      this.#log += text;
    });
    this.#process.on('message', (reply: Reply) => this.#replies.get(reply.number)?.(reply));
  }

  /** Starts the process, in a network namespace if one is given, but not its node. */
  static async fork(build: Build, namespace?: string): Promise<Member> {
    const member = new Member(build, namespace);
    await member.#reply(0, 'start');
    return member;
  }

  /** Starts the node on a port that the system chooses. */
  static async start(
    build: Build,
    config: ClusterConfig,
    store?: Place['store'],
  ): Promise<StartedMember> {
    const member = await Member.fork(build);
    const starting = member.run(
      async ({ cluster, openStore }, given, place) => {
        const opened = place === undefined ? {} : { store: await openStore(place) };
        await cluster.start({ host: '127.0.0.1', port: 0, ...given, ...opened });
        return cluster.getLocalNodeId();
      },
      config,
      store,
    );
    const id = await starting.catch(async (error) => {
      await member.kill();
      throw error;
    });
    return Object.assign(member, { id });
  }

  /**
   * Runs the function in the process of the node. Only its source is sent, so it has no closure.
   */
  async run<TArgs extends readonly unknown[], TResult>(
    task: (scene: Scene, ...args: TArgs) => TResult,
    ...args: TArgs
  ): Promise<Awaited<TResult>> {
    const ending = this.#process.exitCode ?? this.#process.signalCode;
    if (ending !== null) throw new Error(`the process has ended with ${ending}\n${this.#log}`);
    this.#tasks += 1;
    const replied = this.#reply(this.#tasks, String(task));
    // If the process has ended, the pending reply rejects anyway, so a send error can be ignored.
    this.#process.send({ number: this.#tasks, task: String(task), args }, () => {});
    return (await replied) as Awaited<TResult>;
  }

  freeze(): void {
    this.#process.kill('SIGSTOP');
  }

  thaw(): void {
    this.#process.kill('SIGCONT');
  }

  get isRunning(): boolean {
    return this.#process.exitCode === null && this.#process.signalCode === null;
  }

  /** Resolves when the process has ended. */
  async ended(): Promise<void> {
    if (this.isRunning) await once(this.#process, 'exit');
  }

  /** Kills the process without a graceful shutdown. */
  kill(): Promise<void> {
    this.#process.kill('SIGKILL');
    return this.ended();
  }

  #reply(number: number, task: string): Promise<unknown> {
    return new Promise((resolve, reject) => {
      const fail = () => reject(new Error(`no answer to: ${task}\n${this.#log}`));
      const timer = setTimeout(fail, ANSWER_LIMIT_MS);
      this.#process.once('exit', fail);
      this.#replies.set(number, ({ value, error }) => {
        clearTimeout(timer);
        this.#process.off('exit', fail);
        this.#replies.delete(number);
        if (error === undefined) resolve(value);
        else reject(Object.assign(new Error(), error));
      });
    });
  }
}
