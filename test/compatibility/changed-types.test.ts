/**
 * Unions, wrappers and mocks of each declaration that has changed since 1.0.0. They are compiled as
 * a library is, with `declaration: true` and against an installed package, so an exported value
 * also fails if its inferred type needs a name that the package does not export.
 */
import { spawnSync } from 'node:child_process';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { folderWith } from '../manual/programs/load-source.ts';
import { ROOT } from '../package/packed.ts';
import { type Build, folderOf } from './member.ts';
import { describeRelease } from './release.ts';

/** Each group has the imports and declarations that its uses share. */
const GROUPS = {
  start: {
    head: `
      import { Cluster, type ClusterConfig, createCluster, type LocalCluster, type StoreClusterConfig } from 'chartmesh';
      type Config = ClusterConfig | StoreClusterConfig;
      declare const config: Config;`,
    union: `
      declare const either: typeof Cluster | ReturnType<typeof createCluster> | { start(config: Config): Promise<void> };
      export const started = either.start(config);`,
    wrapper: `
      export const start = (...args: Parameters<typeof Cluster.start>) => Cluster.start(...args);
      export const quiet = (given: Parameters<LocalCluster['start']>[0]) => Cluster.start({ ...given, logger: false });
      export const narrow = (given: Parameters<LocalCluster['start']>[0]): Config => given;
      export const bound = Cluster.start.bind(Cluster);
      export const all = [config].map(Cluster.start);`,
    mock: `
      export const mock: Pick<LocalCluster, 'start'> = { start: async (given: Config) => {} };
      export class Fake implements Pick<LocalCluster, 'start'> { async start(given: Config) {} }
      declare const Base: new () => LocalCluster;
      export class Logged extends Base { override start(given: Config) { return super.start(given); } }`,
  },
  charts: {
    head: `
      import { Cluster, type Lifecycle, type LocalCluster, type PeerActor } from 'chartmesh';
      import { type ActorRef, type AnyActorRef, type EventFrom, type SnapshotFrom, waitFor } from 'xstate';`,
    union: `
      declare const either: Lifecycle | PeerActor;
      export const status: string = either.getSnapshot().status;
      export const refs: AnyActorRef[] = [either];`,
    wrapper: `
      export const isRunning = (snapshot: SnapshotFrom<Lifecycle>): boolean => snapshot.matches('running');
      export const isUp = (snapshot: SnapshotFrom<PeerActor>): boolean => snapshot.matches('connected');
      export const wait = async () => void (await waitFor(Cluster.actor, (snapshot) => snapshot.matches('running')));
      type Inferred<T> = T extends ActorRef<infer TSnapshot, any, any> ? TSnapshot : never;
      export const inferred: Inferred<Lifecycle> = Cluster.actor.getSnapshot();
      export const send = (event: Parameters<Lifecycle['send']>[0]): void => Cluster.actor.send(event);`,
    mock: `
      export const mock: Pick<LocalCluster, 'actor' | 'peerActor'> = { actor: { ...Cluster.actor }, peerActor: () => undefined };
      export const partial: Pick<Lifecycle, 'getSnapshot'> = { getSnapshot: () => Cluster.actor.getSnapshot() };
      export interface Named extends PeerActor { readonly label: string }`,
  },
  actors: {
    head: `
      import { Cluster, type MemberChoice, type Ref, type ReplyTo } from 'chartmesh';
      type Ping = { type: 'ping' };
      declare const ref: Ref<Ping>;`,
    union: `
      declare const either: Ref<Ping> | Ref<Ping | { type: 'stop' }>;
      either.send({ type: 'ping' });
      declare const replyTo: ReplyTo<string> | ReplyTo<string | number>;
      replyTo.send('pong');
      export const refs: Ref[] = [ref, either];`,
    wrapper: `
      export const ask = (by: MemberChoice) => Cluster.actors.group<(ping: Ping) => void>('g').ask({ type: 'ping' }, { by });
      export const choice = (options: Parameters<ReturnType<typeof Cluster.actors.group>['ask']>[1]) => options?.by;
      export const actors: typeof Cluster.actors = new Proxy(Cluster.actors, {});
      export const answer = <T>(replyTo: ReplyTo<T>, value: T) => Promise.resolve(value).then(replyTo.send);`,
    mock: `
      export const picked: Pick<typeof Cluster.actors, 'group' | 'whereis'> = Cluster.actors;
      export const partial: Partial<typeof Cluster.actors> = { isBusy: () => false };
      export const cast = { isBusy: (_: string) => false } as typeof Cluster.actors;
      export const replyTo: Pick<ReplyTo<string>, 'send'> = { send: () => {} };
      export class Fake implements Pick<Ref<Ping>, 'send'> { send(_: Ping) {} }`,
  },
  signals: {
    head: `
      import type { ClusterPorts } from 'chartmesh/testing';
      type Port = NonNullable<ClusterPorts['stopOnSignals']>;
      declare const port: Port;`,
    union: `
      declare const either: Port | ((stop: (ends: boolean) => Promise<void>) => () => void);
      export const cancel = either(async () => {});`,
    wrapper: `
      export const pass = (...args: Parameters<Port>) => port(...args);
      export const bound = port.bind(null, async () => {});
      export const forward: Port = (stop, announce) => port(stop, announce);`,
    mock: `
      export const mock: Port = (stop) => (process.once('SIGUSR2', stop.bind(null, true)), () => {});`,
  },
  configError: {
    head: `import { InvalidClusterConfigError, InvalidArgumentError } from 'chartmesh';`,
    union: `
      declare const Either: typeof InvalidClusterConfigError | (new (reason: string, options?: ErrorOptions) => Error);
      export const error = new Either('no seeds', { cause: 1 });
      export const hint = (error: InvalidClusterConfigError | InvalidArgumentError): string => error.hint;`,
    wrapper: `
      export const make = (...args: ConstructorParameters<typeof InvalidClusterConfigError>) => new InvalidClusterConfigError(...args);
      export const caused = (options?: ErrorOptions) => new InvalidClusterConfigError('no seeds', options);`,
    mock: `
      export class Own extends InvalidClusterConfigError {
        constructor(options?: ErrorOptions) { super('no seeds', options); }
      }`,
  },
  events: {
    head: `import type { ClusterEvent, Logger } from 'chartmesh';`,
    union: `
      export const errorOf = (event: ClusterEvent) => ('error' in event ? event.error : null);
      export const code = (event: ClusterEvent) => event.type === 'warning' && event.code === 'CHARTMESH_WEAK_SECRET';`,
    wrapper: `export const levels: Partial<Record<ClusterEvent['type'], keyof Logger>> = { 'node.up': 'info' };`,
    mock: `
      declare const nodeId: Extract<ClusterEvent, { type: 'node.up' }>['nodeId'];
      export const opened: ClusterEvent = { type: 'session.opened', nodeId, uid: 'a', initiator: 'local', address: 'a:1' };`,
  },
  kinds: {
    head: `
      import { defineKind, type KindOptions } from 'chartmesh/durable';
      import { type AnyStateMachine, createMachine } from 'xstate';
      const machine = createMachine({});`,
    union: `
      declare const options: { name: 'a'; machine: typeof machine } | { name: 'b'; machine: typeof machine; version: 1 };
      export const kind = defineKind(options);`,
    wrapper: `
      export const define = <T extends AnyStateMachine>(name: string, machine: T) => defineKind({ name, machine });
      export const pass = (...args: Parameters<typeof defineKind>) => defineKind(...args).name;`,
    mock: `
      export const mock: typeof defineKind = (options) => defineKind(options);
      export const options: Pick<KindOptions<any, any, any, any, any>, 'name' | 'machine'> = { name: 'a', machine };`,
  },
  ifFailed: {
    head: `
      import { defineKind } from 'chartmesh/durable';
      import { type Sequence, sequence } from 'chartmesh/machine';
      const alerts = defineKind({ name: 'alerts', machine: sequence<{ id: string }>().step('mail', () => {}).done() });
      const steps = sequence<{ id: string }>().step('pay', () => 1);
      type Starts = Parameters<NonNullable<typeof steps.ifFailed<typeof alerts>>>[1];`,
    union: `
      declare const either: typeof steps | Pick<typeof steps, 'ifFailed'>;
      export const machine = either.ifFailed!(alerts, ({ id }) => ({ input: { id } })).done();`,
    wrapper: `
      const starts: Starts = ({ id }, { step }) => ({ input: { id: id + step } });
      export const machine = steps.ifFailed!<typeof alerts>(alerts, starts).done();
      export const alerting = <T>(own: Sequence<{ id: string }, T, never, never, never>) =>
        own.ifFailed?.(alerts, (_, { step }) => ({ input: { id: step } }));`,
    mock: `
      export const mock: Pick<typeof steps, 'ifFailed'> = { ifFailed: (kind, starts) => steps.ifFailed!(kind, starts) };
      export const without: Pick<typeof steps, 'ifFailed'> = {};`,
  },
  expose: {
    head: `
      import { Cluster } from 'chartmesh';
      import { type Entities, defineKind, entities } from 'chartmesh/durable';
      import { type Rooms, rooms } from 'chartmesh/rooms';
      import { type Exposed, expose, type Rules } from 'chartmesh/web';
      import { type AnyStateMachine, createMachine } from 'xstate';
      const machine = createMachine({ context: { count: 0 } });
      const stored = entities(Cluster, defineKind({ name: 'a', machine }));
      const live = rooms(Cluster, { name: 'b', machine });
      type None = Record<never, never>;
      type View = { count: number };
      type Shown<TView> = Exposed<{
        machine: any; event: never; view: TView; answers: None; delay: never; progress: None; creation: [data: never];
      }>;`,
    union: `
      declare const either: typeof stored | typeof live;
      export const exposed = expose(either, { read: () => true, view: ({ context }) => ({ count: context.count }) });
      export const shown: Shown<View> = exposed;`,
    wrapper: `
      export const open = <T extends AnyStateMachine, TView>(handle: Rooms<T>, view: () => TView) =>
        expose(handle, { read: () => true, view });
      export const shown: Shown<View> = open(live, () => ({ count: 1 }));
      export const ruled = <T extends Entities<any>, TView>(handle: T, rules: Rules<T, {}, TView, None, never, never>) =>
        expose<T, TView, {}>(handle, rules);
      export const inferred = <TView>(rules: Rules<typeof live, None, TView, None, never, never>): Shown<TView> => expose(live, rules);
      export const pass = (...args: Parameters<typeof expose<typeof live, View>>): Shown<View> => expose(...args);
      export const loose = (...args: Parameters<typeof expose>): ReturnType<typeof expose> => expose(...args);`,
    mock: `
      export const mock: typeof expose = (handle, rules) => expose(handle, rules);
      export class Own implements Rules<typeof live, None, View, None, never, never> {
        read() { return true; }
        view() { return { count: 1 }; }
      }
      export const shown: Shown<View> = expose(live, new Own());`,
    exported: `export const loose = (...args: Parameters<typeof expose>) => expose(...args);`,
    rules: `
      export const audit = (rules: Parameters<typeof expose>[1]): Rules<any, any, any, any, any, any, any> => rules;`,
    decorated: `
      declare function logged<TArgs extends unknown[], TResult>(run: (...args: TArgs) => TResult): (...args: TArgs) => TResult;
      const exposeLogged = logged(expose);
      export const shown: Shown<View> = exposeLogged(live, { read: () => true, view: () => ({ count: 1 }) });`,
    registry: `
      export const kinds: Record<string, ReturnType<typeof expose>> = {
        object: expose(live, { read: () => true, view: ({ context }) => ({ count: context.count }) }),
        number: expose(live, { read: () => true, view: ({ context }) => context.count }),
      };`,
    mistake: `
      // @ts-expect-error: the view has another type
      export const shown: Shown<View> = expose(live, { read: () => true, view: () => 'none' });`,
  },
  send: {
    head: `
      import type { EntityActor, SendOptions } from 'chartmesh/client';
      import type { AnyStateMachine } from 'xstate';
      type Of<TEvent extends { type: string }> = EntityActor<{
        machine: AnyStateMachine; event: TEvent; view: {}; answers: {}; delay: never; creation: [];
      }>;
      type Draw = { type: 'draw'; points: number[] };
      type BoardEvent = { type: 'close' } | Draw;
      declare const board: Of<BoardEvent>;
      declare const draw: Draw;`,
    wrapper: `
      export const typed = (event: Draw, options?: SendOptions<Draw>) => board.send(event, options);
      export const whole = (event: BoardEvent, options?: SendOptions<BoardEvent>) => board.send(event, options);
      export const pass = (...args: Parameters<typeof board.send<Draw>>) => board.send<Draw>(...args);
      export const callback: (event: Draw, options?: SendOptions<Draw>) => void = board.send;
      export const bound = board.send.bind(board);
      export const { send } = board;`,
    mock: `
      export const mock: Pick<typeof board, 'send'> = { send(event: BoardEvent, options?: SendOptions<BoardEvent>) {} };
      export class Fake implements Pick<typeof board, 'send'> { send(event: BoardEvent, options?: SendOptions<any>) {} }
      export const calls: SendOptions<any>[] = [];
      export const recording: typeof board.send = (_, options = {}) => calls.push(options);`,
    generic: `
      export const forward = <T extends BoardEvent>(event: T, options?: SendOptions<{ type: T['type'] } & BoardEvent>) =>
        board.send<T>(event, options);`,
    genericMock: `
      export const mock: typeof board.send = <T extends BoardEvent>(event: BoardEvent, options?: SendOptions<{ type: T['type'] } & BoardEvent>) => {};`,
    merging: `
      export const merged = <T extends { type: string }>(item: Of<T>, event: T) => item.send(event, { merge: (_, next) => next });`,
  },
};

/** The declarations that have changed since 1.1.0. */
const LATER_GROUPS = {
  debounced: {
    head: `
      import { Cluster } from 'chartmesh';
      import { debounced, defineKind, entities } from 'chartmesh/durable';
      import { sequence } from 'chartmesh/machine';
      const job = defineKind({ name: 'index', machine: sequence<{ page: string }>().step('a', () => 1).done() });
      const soon = entities(Cluster, debounced(job));`,
    wrapper: `
      export const isIn = async (key: string, state: string) => (await soon.get(key).snapshot())?.matches(state);`,
  },
  services: {
    head: `
      import { Cluster, createCluster, type Service, type ServiceMethods } from 'chartmesh';
      const { actors } = Cluster;
      type Users = { get(id: string): number };`,
    union: `
      declare const either: typeof actors | ReturnType<typeof createCluster>['actors'];
      export const users = either.service<Users>('users');
      declare const handle: Service<Users> | Service<Users & { list(): string[] }>;
      export const waited = handle.waitFor('get');`,
    wrapper: `
      export const spy: typeof actors.service = (...args) => actors.service(...args);
      export const pass = (...args: Parameters<typeof actors.service>) => actors.service(...args);
      export const bound = actors.service.bind(actors);
      export const all = ['a'].map(actors.service, actors);
      export const serve = <T extends ServiceMethods<T>>(name: string, methods: T) => actors.serve(name, methods);
      export const boundServe = actors.serve.bind(actors);`,
    mock: `
      export const mock: Pick<typeof actors, 'service'> = { service: (name) => actors.service(name) };
      export const asker: Pick<Service<Users>, 'ask'> = actors.service<Users>('users');`,
  },
};

type Groups = Record<string, { readonly head: string } & Record<string, string>>;

const programsOf = (groups: Groups) =>
  Object.entries(groups).flatMap(([group, { head, ...uses }]) =>
    Object.entries(uses).map(([use, text]) => [`${group}-${use}.ts`, head + text]),
  );

/** The compiler's errors for all programs, with the declarations of this build. */
function errorsWith(build: Build, groups: Groups): readonly string[] {
  const compilerOptions = {
    ...{ strict: true, exactOptionalPropertyTypes: true, noUncheckedIndexedAccess: true },
    ...{ declaration: true, emitDeclarationOnly: true, outDir: 'out' },
    ...{ module: 'nodenext', skipLibCheck: true, types: ['node'] },
  };
  const folder = folderWith({
    ...Object.fromEntries(programsOf(groups)),
    'package.json': JSON.stringify({ type: 'module' }),
    'tsconfig.json': JSON.stringify({ compilerOptions, include: ['*.ts'] }),
  });
  // Through a symbolic link, the compiler could name any file of the package by a relative path.
  for (const path of ['package.json', 'dist']) {
    cpSync(join(folderOf(build), path), join(folder, 'node_modules/chartmesh', path), {
      recursive: true,
      filter: (file) => !/\.(js|map)$/.test(file),
    });
  }
  const args = [join(ROOT, 'node_modules/typescript/bin/tsc'), '--pretty', 'false'];
  const { status, stdout, stderr } = spawnSync(process.execPath, args, {
    cwd: folder,
    encoding: 'utf8',
  });
  return status === 0 ? [] : (stdout + stderr).split(/\n(?=\S)/);
}

for (const [old, groups] of [
  ['1.0.0', GROUPS],
  ['1.1.0', LATER_GROUPS],
] as const) {
  describeRelease(
    old,
    'unions, wrappers and mocks of the declarations that differ from release',
    () => {
      test.each([old, 'today'] as const)('compile and emit their declarations with %s', (build) => {
        expect(errorsWith(build, groups)).toEqual([]);
      });
    },
  );
}
