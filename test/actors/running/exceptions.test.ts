/** What a node logs when a function, a machine or a server throws. */
import { describe, expect, test } from 'vitest';
import { createActor, createMachine } from 'xstate';
import type { Behaviors } from '../../../src/index.ts';
import { outcomeOf, services } from '../../api/services.ts';

const LOGIN = { type: 'login', password: 'plum-4711' };
const LOCATION = String.raw`Thrown at .*exceptions\.test\.ts:\d+:\d+\)?$`;

type Behavior = Parameters<Behaviors['register']>[1];
type Fail = (message: unknown) => never;
const bug: Fail = (message) => {
  throw new TypeError(`cannot hash ${Object(message).password}`);
};
const refusal: Fail = (message) => {
  throw new Error(`${Object(message).password} has expired`);
};
const machine = (fail: Fail) =>
  createMachine({ on: { login: { actions: ({ event }) => fail(event) } } });
const server = (fail: Fail) => ({ init: () => 0, handleCall: fail, handleCast: fail });

async function node(behavior: Behavior, when: 'never' | 'onError' = 'onError') {
  const lines: string[] = [];
  const ports = () => ({ print: (line: string) => void lines.push(line) });
  const { sim, actorsOf } = await services({ nodes: 1, ports });
  const actors = actorsOf('n1');
  actors.behaviors.register('login', behavior, { restart: { when } });
  return { sim, actors, lines, spawn: () => sim.settle(actors.spawn('login')) };
}

const located = (text: string) =>
  expect.stringMatching(`^chartmesh \\[ACTOR_THREW\\] .*${text}\\. ${LOCATION}`);

describe.each<[string, (fail: Fail) => Behavior]>([
  ['a function', (fail) => fail],
  ['an async function', (fail) => async (message: unknown) => fail(message)],
  ['a machine', machine],
  ['a server', server],
])('%s', (_, behaviorOf) => {
  test('that throws a TypeError on an ask is logged once with its location, and without the secret', async () => {
    const { sim, lines, spawn } = await node(behaviorOf(bug));
    for (const ref of [await spawn(), await spawn()]) {
      expect(await sim.settle(outcomeOf(ref.ask(LOGIN)))).toBe('failed, yes');
    }
    expect(lines).toEqual([located('threw TypeError: cannot hash \\[hidden\\]')]);
  });

  test('that throws an ordinary error is logged for a sent message, but not for an ask', async () => {
    const { sim, lines, spawn } = await node(behaviorOf(refusal));
    await sim.settle(outcomeOf((await spawn()).ask(LOGIN)));
    expect(lines).toEqual([]);
    (await spawn()).send(LOGIN);
    await sim.advance(10);
    expect(lines).toEqual([located('threw Error: \\[hidden\\] has expired')]);
  });
});

test.each([
  ['machine', machine(refusal)],
  ['server', server(refusal)],
])('the line about the end of a %s hides the secret of its last message', async (_, behavior) => {
  const { sim, lines, spawn } = await node(behavior, 'never');
  await sim.settle(outcomeOf((await spawn()).ask(LOGIN)));
  expect(lines).toEqual([expect.stringMatching(/ACTOR_FAILED.* Error: \[hidden\] has expired$/)]);
});

test.each([
  ['a delayed transition', createMachine({ after: { 5: { actions: bug } } })],
  ['the `init` of a server', { ...server(bug), init: bug }],
])('a TypeError in %s is logged with its location', async (_, behavior) => {
  const { sim, lines, spawn } = await node(behavior);
  await outcomeOf(spawn());
  await sim.advance(10);
  expect(lines).toEqual([located('cannot hash undefined')]);
});

test('a TypeError of a singleton or an exposed actor is logged with its location', async () => {
  const { sim, actors, lines } = await node(bug);
  const singleton = await sim.settle(actors.singleton('login'));
  await sim.settle(outcomeOf(singleton.ask(LOGIN)));
  const actor = createActor(machine(bug)).start();
  actor.subscribe({ error: () => {} });
  await sim.settle(outcomeOf(actors.expose(actor).ask(LOGIN)));
  expect(lines).toEqual([located('\\(login\\).*'), located('\\(exposed\\).*')]);
});

test.each([
  ['JSON.parse', (token: never) => JSON.parse(token)],
  ['Node.js', (token: never) => Buffer.alloc(token)],
])('the excerpt of a long secret that %s quotes is hidden', async (_, use) => {
  const { sim, lines, spawn } = await node(({ token }: { token: never }) => use(token));
  (await spawn()).send({ token: 'plum-4711-'.repeat(8) });
  await sim.advance(10);
  expect(lines).toEqual([located('\\[hidden\\].*')]);
  expect(lines[0]).not.toContain('plum');
});
