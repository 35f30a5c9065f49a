import { expect, test } from 'vitest';
import { createMachine } from 'xstate';
import { reply } from '../../src/index.ts';
import { silent, spawnOn, startEnd, startPair } from './actor-pair.ts';
import { settled } from './downs.ts';

async function refusal(call: () => unknown): Promise<unknown> {
  try {
    return await call();
  } catch (error) {
    return error;
  }
}

test('`spawn`, `register`, `monitor`, `link`, `unlink` and `ask` refuse an invalid argument with INVALID_ARGUMENT and `delivered: no`', async () => {
  const here = await startEnd('here');
  const { actors } = here.node.cluster;
  const ref = await spawnOn(here, here, silent);
  const none = {} as never;
  const refused = await Promise.all([
    refusal(() => actors.spawn('x', { onn: 'least' } as never)),
    refusal(() => actors.register('x', none)),
    refusal(() => actors.monitor(none, () => {})),
    refusal(() => actors.link(ref, none)),
    refusal(() => actors.unlink(none, ref)),
    refusal(() => ref.ask('x', { timeoutMs: 0 })),
  ]);
  expect(refused.map((error) => (error instanceof Error ? error.message : error))).toEqual([
    'Invalid argument: unknown spawn option "onn"; did you mean "on"?',
    'Invalid argument: ref must be a reference to an actor, got a value of type object',
    'Invalid argument: ref must be a reference to an actor, got a value of type object',
    'Invalid argument: b must be a reference to an actor, got a value of type object',
    'Invalid argument: a must be a reference to an actor, got a value of type object',
    'Invalid argument: timeoutMs must be a positive number, got 0',
  ]);
  expect(refused).toMatchObject(new Array(6).fill({ code: 'INVALID_ARGUMENT', delivered: 'no' }));
});

test('a group refuses an ask with an unknown `by` strategy', async () => {
  const here = await startEnd('here');
  const group = here.node.cluster.actors.group('team');
  await group.join(await spawnOn(here, here, silent));
  const by = 'random' as never;
  expect(await refusal(() => group.ask('x', { by }))).toMatchObject({
    message: `Invalid argument: by must be 'roundRobin', 'leastPending' or { key }, got "random"`,
  });
  const empty = {} as never;
  expect(await refusal(() => group.ask('x', { by: empty }))).toMatchObject({
    code: 'INVALID_ARGUMENT',
  });
});

test('an invalid signal is refused before anything is sent or started', async () => {
  const { here, there } = await startPair();
  const heard: unknown[] = [];
  const ref = await spawnOn(here, there, (message: unknown) => heard.push(message));
  const [name = ''] = there.actors.behaviors.getNames();
  // A common mistake: the controller is passed instead of its signal.
  const signal = new AbortController() as never;
  const refused = {
    message: 'Invalid argument: signal must be an AbortSignal, got a value of type object',
  };
  expect(await refusal(() => ref.ask('x', { signal }))).toMatchObject(refused);
  const spawned = refusal(() => here.actors.spawn(name, { on: there.id, signal }));
  expect(await spawned).toMatchObject(refused);
  await ref.ask('y');
  expect(heard).toEqual(['y']);
  expect(there.node.cluster.getLocalNodeInfo().processCount).toBe(1);
  expect(await ref.ask('z', { signal: null as never })).toBe(2);
});

test('invalid options leave an existing link unchanged', async () => {
  const { here, there } = await startPair();
  const { actors } = here.node.cluster;
  const [far, near] = [await spawnOn(here, there, silent), await spawnOn(here, here, silent)];
  await actors.link(near, far);
  const refused = { code: 'INVALID_ARGUMENT' };
  expect(await refusal(() => actors.link(near, far, { timeoutMs: -1 }))).toMatchObject(refused);
  const signal = new AbortController() as never;
  expect(await refusal(() => actors.link(near, far, { signal }))).toMatchObject(refused);
  expect(await refusal(() => actors.unlink(near, far, { signal }))).toMatchObject(refused);
  await settled(here, there);
  expect([here.actors.node.links.size, there.actors.node.links.size]).toEqual([1, 1]);
});

test('the actors API refuses wrongly typed arguments and misspelled options from JavaScript callers, and the error names the argument', async () => {
  const here = await startEnd('here');
  const { actors } = here.node.cluster;
  const ref = await spawnOn(here, here, (message: unknown) => message);
  const group = actors.group('team');
  await group.join(ref);
  const call = (target: object, method: string, ...args: readonly unknown[]) =>
    refusal(() => Reflect.apply(Reflect.get(target, method), target, args));
  const machine = createMachine({});
  const info = here.node.cluster.getLocalNodeInfo();
  const argument = (path: string) => ({ code: 'INVALID_ARGUMENT', path });
  const invalidName = { code: 'NAME_FAILED', reason: 'invalid' };
  const invalidBehavior = { code: 'INVALID_BEHAVIOR' };
  const local = { scope: 'local' };
  const mistakes: readonly (readonly [Promise<unknown>, object])[] = [
    [call(actors, 'spawn', machine), argument('name')],
    [call(actors, 'spawn', 'x', { id: 5 }), argument('id')],
    [call(actors, 'spawn', 'x', { id: '' }), argument('id')],
    [call(actors, 'spawn', 'x', 5), argument('')],
    [call(actors, 'spawn', 'x', []), argument('')],
    [call(actors, 'isBusy', info), argument('nodeId')],
    [call(actors, 'spawn', 'x', { on: info }), argument('on')],
    [
      call(actors, 'spawn', 'x', { on: ([first]: unknown[]) => first }),
      argument('the result of `on`'),
    ],
    [call(actors, 'whereis', 'x', { on: info }), argument('on')],
    [call(actors, 'unregister', 'x', { scope: 'node', on: info }), argument('on')],
    [refusal(() => Reflect.apply(reply, null, [5])), argument('answer')],
    [call(ref, 'ask', 'x', { timeout: 100 }), argument('timeout')],
    [call(ref, 'ask', 'x', 100), argument('')],
    [call(ref, 'ask', 'x', []), argument('')],
    [call(ref, 'ask', 'x', { timeoutMs: '100' }), argument('timeoutMs')],
    [call(ref, 'snapshot', { timeout: 100 }), argument('timeout')],
    [call(ref, 'stop', { timeout: 100 }), argument('timeout')],
    [call(group, 'ask', 'x', { timeout: 100 }), argument('timeout')],
    [call(group, 'join', ref, { timeout: 100 }), argument('timeout')],
    [call(actors, 'link', ref, ref, { timeout: 100 }), argument('timeout')],
    [call(actors, 'register', 'x', ref, local), argument('scope')],
    [call(actors, 'register', 'x', ref, { scop: 'node' }), argument('')],
    [call(actors, 'whereis', 'x', local), argument('scope')],
    [call(actors, 'unregister', 'x', local), argument('scope')],
    [call(actors, 'names', local), argument('scope')],
    [call(actors, 'names', { on: here.id }), argument('')],
    [call(group, 'join', 'team'), argument('ref')],
    [call(group, 'leave', {}), argument('ref')],
    [call(actors, 'conceal', ref), argument('actor')],
    [call(actors, 'demonitor', ref), argument('monitor')],
    [call(actors, 'demonitor', undefined), argument('monitor')],
    [call(actors, 'group', ''), invalidName],
    [call(actors, 'group', undefined), invalidName],
    [call(actors, 'whereis', 5), invalidName],
    [call(actors, 'unregister', ''), invalidName],
    [call(actors.behaviors, 'register', '', silent), invalidBehavior],
    [call(actors.behaviors, 'register', silent, silent), invalidBehavior],
    [call(actors.behaviors, 'register', 'x', class Foo {}), invalidBehavior],
  ];
  for (const [refused, expected] of mistakes) expect(await refused).toMatchObject(expected);
  // Nothing has happened to the actor.
  expect(await ref.ask('hi')).toBe('hi');
  expect(actors.names().size).toBe(0);
  const monitor = actors.monitor(ref, () => {});
  actors.demonitor(monitor);
  actors.demonitor({ ...monitor });
});
