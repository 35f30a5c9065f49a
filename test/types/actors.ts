import {
  Cluster,
  type LogicSnapshot,
  type MessageOf,
  type Ref,
  type SpawnOptions,
} from 'chartmesh';
import type { Observable } from 'rxjs';
import { fromTransition, type SnapshotFrom, setup } from 'xstate';

const { actors } = Cluster;

type Input = { start: number; mode?: 'up' | 'down'; loud?: true };
type Event = { type: 'increment' };
const counter = setup({
  types: { input: {} as Input, context: {} as { count: number }, events: {} as Event },
}).createMachine({
  context: ({ input }) => ({ count: input.start }),
  initial: 'counting',
  states: { counting: {}, full: {} },
});
type Counter = typeof counter;

const server = {
  init: (input: { names: string[] }) => input.names,
  handleCall: (_: 'count', names: string[]) => [names.length, names] as const,
  handleCast: (name: string, names: string[]) => [...names, name],
};
const sum = fromTransition((total: number, { by }: { type: 'add'; by: number }) => total + by, 0);
const double = (value: number) => value * 2;

// Input
const ref = await actors.spawn<Counter>('counter', {
  on: 'least',
  input: { start: 1, mode: 'up' },
});
await actors.spawn<typeof server>('names', { input: { names: [] } });
// @ts-expect-error a string for a number
await actors.spawn<Counter>('counter', { input: { start: '1' } });
// @ts-expect-error a misspelt field
await actors.spawn<Counter>('counter', { input: { strat: 1 } });
// @ts-expect-error a number for an optional string
await actors.spawn<Counter>('counter', { input: { start: 1, mode: 1 } });
// @ts-expect-error a number for an object
await actors.spawn<Counter>('counter', { on: 'any', input: 1 });
// @ts-expect-error the input of a server
await actors.spawn<typeof server>('names', { input: { names: 'Ann' } });

// States
const state = await ref.snapshot();
export const count: number = state.context.count;
export const value: 'counting' | 'full' = state.value;
export const isFull: boolean = state.matches('full');
// @ts-expect-error no such field
state.context.total;
// @ts-expect-error actors on other nodes have no children to read
state.children;
ref.snapshots$.subscribe(({ context }) => context.count.toFixed());
(await actors.whereis<Counter>('visits')?.snapshot())?.context.count.toFixed();
actors.whereis$<Counter>('visits').subscribe(async (found) => {
  (await found?.snapshot())?.context.count.toFixed();
  // @ts-expect-error no such event
  found?.send({ type: 'decrement' });
});
export const names: string[] = await (await actors.spawn<typeof server>('names')).snapshot();
export const total: number = (await (await actors.spawn<typeof sum>('sum')).snapshot()).context;
// @ts-expect-error unknown without a type argument
(await (await actors.spawn('counter')).snapshot()).context;

// Programs that compile with 0.3.0
declare const options: SpawnOptions;
declare const wide: { unknown: unknown; object: object; record: Record<string, unknown> };
declare const strings: { start: number; mode: string; loud: boolean };
await actors.spawn<Counter>('counter');
await actors.spawn<Counter>('counter', options);
await actors.spawn<Counter>('counter', { ...options, on: 'any' });
await actors.spawn<Counter>('counter', { input: undefined });
await actors.spawn<Counter>('counter', { input: wide.unknown });
await actors.spawn<Counter>('counter', { input: wide.object });
await actors.spawn<Counter>('counter', { input: wide.record });
await actors.spawn<Counter>('counter', { input: strings });
await actors.spawn<Counter>('counter', { input: JSON.parse('{}') });
await actors.spawn<Counter>('counter', { input: { start: wide.unknown } });
await actors.spawn<Counter>('counter', { input: { start: 1, extra: true } });
type Tagged = typeof server & { init(input: Record<string, number>): string[] };
await actors.spawn<Tagged>('tagged', { input: wide.record });
await actors.spawn<Tagged>('tagged', { input: wide.object });
await actors.spawn<typeof sum>('sum', { input: 'ignored' });
await actors.spawn<typeof double>('double', { input: 'ignored' });
await actors.spawn('counter', { input: 'anything' });
export const spawnAny = <T>(name: string, input: unknown): Promise<Ref> =>
  actors.spawn<T>(name, { input });
export const spawnWith = <T>(name: string) => actors.spawn<T>(name, { input: { start: 1 } });
(await spawnWith<Counter>('counter')).send({ type: 'increment' });

declare const declared: Ref<MessageOf<Counter>>;
declare const untyped: Ref;
export const widened: readonly [Ref<MessageOf<Counter>>, Ref<Event>, Ref] = [ref, ref, ref];
const refs = [ref];
refs.push(declared, untyped, ...actors.group<Counter>('counters').members);
await actors.group<Counter>('counters').join(ref);
export const sendTo = <T>(target: Ref<T>, message: T) => target.send(message);
sendTo(ref, { type: 'increment' });
export const inferred: typeof ref extends Ref<infer T> ? T : never = { type: 'increment' };
export const casts = [
  state as LogicSnapshot<{ count: number }>,
  state as LogicSnapshot,
  state as { context: { count: number } },
  state as { value: string },
  state as Record<string, unknown>,
  state as SnapshotFrom<Counter>,
  ref.snapshots$ as Observable<LogicSnapshot<{ count: number }>>,
  ref.snapshots$ as Observable<{ context: { count: number } }>,
  (await (await actors.spawn<typeof double>('double')).snapshot()) as number,
];
