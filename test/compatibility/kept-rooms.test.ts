/** Rooms whose machines throw move to and from nodes of 0.7.0, which lack `ifThrows`. */
import { expect, onTestFinished, test } from 'vitest';
import type { Rooms } from '../../src/entries/sharding.ts';
import { type Build, Member, type Scene } from './member.ts';
import { describeRelease } from './release.ts';

const OLD = '0.7.0';
const PATIENT = { timeout: 120_000 };

interface Game {
  readonly isBroken: boolean;
  readonly ifThrows?: 'keep';
}

/** The countdown starts with `begin`, and adds 10 to the score. `deal` always throws. */
async function serve({ cluster, sharding, xstate }: Scene, { isBroken, ...options }: Game) {
  const { assign, createMachine } = xstate;
  const tally = assign(({ context }) => {
    Reflect.set(globalThis, 'attempts', Reflect.get(globalThis, 'attempts') + 1);
    if (isBroken) throw new Error('no score');
    return { score: context.score + 10 };
  });
  const config: object = {
    context: { score: 1 },
    on: { deal: { actions: assign(() => JSON.parse('')) } },
    initial: 'lobby',
    states: {
      lobby: { on: { begin: 'asking' } },
      asking: { after: { 1: { target: 'over', actions: tally } } },
      over: {},
    },
  };
  const games = sharding.rooms(cluster, {
    name: 'games',
    machine: createMachine(config),
    ...options,
  });
  Object.assign(globalThis, { games, attempts: 0 });
  await games.list();
}

/**
 * Sends the event to the room. If the ask fails, resolves to the reason and the name of its cause.
 */
async function ask(_: Scene, type: string) {
  const games: Rooms = Reflect.get(globalThis, 'games');
  const game = await games.create('key', undefined);
  return game.ask({ type }).catch(({ reason, cause }) => `${reason}: ${cause.name}`);
}

async function stateOf() {
  const games: Rooms = Reflect.get(globalThis, 'games');
  const state = await games.get('key').snapshot();
  return state ? `${state.value} ${state.context.score}` : 'gone';
}

const attempts = () => Reflect.get(globalThis, 'attempts');

/** Starts a node that serves the game, and then stops the former node. */
async function deploy(build: Build, game: Game, former?: Awaited<ReturnType<typeof Member.start>>) {
  const member = await Member.start(build, {
    nodeName: 'n',
    seeds: former ? [former.id] : [],
    leaveTimeoutMs: 30_000,
    joinTimeoutMs: 30_000,
  });
  onTestFinished(() => member.kill());
  await member.run(serve, game);
  await former?.run(({ cluster }) => cluster.stop());
  return member;
}

async function refusedOnce() {
  const member = await deploy('today', { isBroken: true, ifThrows: 'keep' });
  await member.run(ask, 'begin');
  await expect.poll(() => member.run(attempts)).toBeGreaterThan(0);
  expect(await member.run(stateOf)).toBe('asking 1');
  return member;
}

describeRelease(OLD, 'rooms whose machine throws, in a cluster with release', () => {
  test(
    'a room whose delayed transition threw moves to the release, retries it there successfully, and moves back',
    PATIENT,
    async () => {
      const old = await deploy(OLD, { isBroken: false }, await refusedOnce());
      await expect.poll(() => old.run(stateOf), PATIENT).toBe('over 11');
      const next = await deploy('today', { isBroken: true, ifThrows: 'keep' }, old);
      expect(await next.run(stateOf)).toBe('over 11');
    },
  );

  test(
    'a delayed transition that throws again after the room has moved to the release ends the room',
    PATIENT,
    async () => {
      const old = await deploy(OLD, { isBroken: true }, await refusedOnce());
      await expect.poll(() => old.run(stateOf), PATIENT).toBe('gone');
      expect(await old.run(attempts)).toBe(1);
    },
  );

  test(
    'a room created on the release survives a throw after it has moved to a node with `ifThrows` set to keep',
    PATIENT,
    async () => {
      const old = await deploy(OLD, { isBroken: true });
      await old.run(ask, 'deal');
      const next = await deploy('today', { isBroken: true, ifThrows: 'keep' }, old);
      expect(await next.run(stateOf)).toBe('lobby 1');
      await next.run(ask, 'begin');
      await expect.poll(() => next.run(attempts)).toBeGreaterThan(0);
      expect(await next.run(stateOf)).toBe('asking 1');
    },
  );

  test.each([OLD, 'today'] as const)(
    'without `ifThrows`, a room ends when its delayed transition throws, on %s',
    PATIENT,
    async (build) => {
      const member = await deploy(build, { isBroken: true });
      await member.run(ask, 'begin');
      await expect.poll(() => member.run(stateOf)).toBe('gone');
    },
  );

  test.each([
    [OLD, 'today'],
    ['today', OLD],
  ] as const)('a caller on %s gets the error of a room on %s', PATIENT, async (from, to) => {
    const owner = await deploy(to, { isBroken: true });
    const caller = await Member.start(from, {
      nodeName: 'c',
      seeds: [owner.id],
      joinTimeoutMs: 30_000,
    });
    onTestFinished(() => caller.kill());
    await caller.run(({ cluster, sharding }) => {
      Reflect.set(globalThis, 'games', sharding.rooms(cluster, { name: 'games' }));
    });
    expect(await caller.run(ask, 'deal')).toBe('threw: SyntaxError');
  });
});
