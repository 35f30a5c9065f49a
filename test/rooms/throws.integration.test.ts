/** What becomes of a room whose machine throws, and how that is reported. */
import { describe, expect, test } from 'vitest';
import { assign, createMachine, fromPromise, raise } from 'xstate';
import type { EntityError } from '../../src/errors/durable.ts';
import { siteOf } from '../../src/errors/throw-site.ts';
import { trackPresence } from '../../src/machine.ts';
import { liveRooms } from '../../src/rooms/live-rooms.ts';
import { add, counter, follow, type Kind, site } from './site.ts';

const HOUR = 3_600_000;
const HERE = String.raw`at .*throws\.integration\.test\.ts:\d+:\d+`;

const bug = assign(() => {
  throw new Error('no score');
});
const plus = (by: number) => assign({ n: ({ context }) => context.n + by });

/** A round of 20 s, whose end runs these actions. */
function quiz(actions: unknown, ifThrows: Kind['ifThrows'] = 'keep'): Kind {
  const on = { add: { actions: add }, skip: { target: 'open', reenter: true } };
  const open = { on, after: { 20000: { target: 'over', actions } } };
  return { ifThrows, machine: counter({ states: { open, over: {} } }) };
}

async function created(kind: Kind) {
  const all = await site(kind);
  await all.create();
  const stateAfter = async (ms: number) => {
    await all.sim.advance(ms);
    const state = await all.sim.settle(all.lots.get('vase').snapshot());
    return state ? `${state.value} ${state.context.n}` : 'gone';
  };
  return { ...all, stateAfter };
}

describe("with ifThrows: 'keep', an `after` that throws", () => {
  test('runs no action, keeps the room, and succeeds once after a fixed machine is deployed', async () => {
    let mails = 0;
    const mail = () => (mails += 1);
    const { ask, deploy, lots, stateAfter, warnings } = await created(quiz([plus(100), mail, bug]));
    const seen = follow(lots.get('vase'));
    expect(await stateAfter(120_000)).toBe('open 0');
    expect([await ask('add'), mails]).toEqual([1, 0]);
    expect(warnings).toEqual([
      expect.stringMatching(
        `ROOM_THREW.*"lots/vase" keeps its state.*no score \\(on "xstate.after.20000.lot.open", ${HERE}`,
      ),
    ]);
    await deploy(quiz([plus(100), mail]));
    expect(await stateAfter(10_000)).toBe('over 101');
    expect([seen, mails]).toEqual([[0, 1, 101], 1]);
  });

  test('ends the room after an hour of retries, even if the room has moved in between', async () => {
    const { deploy, stateAfter, warnings } = await created(quiz(bug));
    await stateAfter(HOUR / 2);
    await deploy();
    expect(await stateAfter(HOUR / 2)).toBe('open 0');
    expect(await stateAfter(30_000)).toBe('gone');
    expect(warnings).toHaveLength(14);
    expect(warnings.at(-1)).toMatch(/STATE_LOST.*no score.*failed for an hour/);
  });

  test('does not repeat a mutation of the context that it made before throwing', async () => {
    const inPlace = assign(({ context }) => {
      context.n += 10;
      throw new Error('no score');
    });
    const { stateAfter } = await created(quiz(inPlace));
    expect(await stateAfter(120_000)).toBe('open 10');
  });

  test('is not retried once its state has been left', async () => {
    let isBroken = true;
    const tally = assign(() => (isBroken ? JSON.parse('') : {}));
    const { ask, stateAfter } = await created(quiz(tally));
    await stateAfter(21_000);
    isBroken = false;
    await ask('skip');
    expect([await stateAfter(19_000), await stateAfter(2_000)]).toEqual(['open 0', 'over 0']);
  });

  test('keeps the deadline that web clients see for the delay while it is retried', async () => {
    const { lots, sim } = await created(quiz(bug));
    const delays = async () =>
      (await sim.settle(Promise.resolve(liveRooms.get(lots)?.read('vase'))))?.delays;
    const before = await delays();
    await sim.advance(45_000);
    expect([before?.length, await delays()]).toEqual([1, before]);
  });

  test.each([
    ['is retried in a child', undefined, 'open 0'],
    ["goes to the `onError` of the child's parent", 'over', 'over 0'],
  ])('in a child machine %s', async (_, onError, state) => {
    const bot = createMachine({ after: { 1000: { actions: bug } } });
    const states = { open: { invoke: { id: 'bot', src: 'bot', onError } }, over: {} };
    const { stateAfter } = await created({
      ifThrows: 'keep',
      machine: counter({ states }, { bot }),
    });
    expect(await stateAfter(60_000)).toBe(state);
  });
});

test.each([
  [
    'a delayed `raise`',
    'close',
    { entry: raise({ type: 'close' }, { delay: 1_000 }), on: { close: { actions: bug } } },
  ],
  [
    'an `onDone`',
    'xstate.done.actor.load',
    { invoke: { id: 'load', src: 'load', onDone: { actions: bug } } },
  ],
  ['an invocation', 'xstate.error.actor.load', { invoke: { id: 'load', src: 'broken' } }],
])("%s that throws ends the room despite ifThrows: 'keep'", async (_, type, open) => {
  const load = fromPromise(async () => 1);
  const broken = fromPromise(() => Promise.reject(new Error('no score')));
  const machine = counter({ states: { open } }, { load, broken });
  const { stateAfter, warnings } = await created({ ifThrows: 'keep', machine });
  expect(await stateAfter(2_000)).toBe('gone');
  expect(warnings).toEqual([
    expect.stringMatching(`STATE_LOST.*"lots/vase".*no score \\(on "${type}", ${HERE}\\)+$`),
  ]);
});

test('without `ifThrows`, a room survives an `after` that throws', async () => {
  const { stateAfter } = await created({ machine: quiz(bug).machine });
  expect(await stateAfter(21_000)).toBe('open 0');
});

test("with ifThrows: 'end', the room ends with a warning", async () => {
  const { stateAfter, warnings } = await created(quiz(bug, 'end'));
  expect(await stateAfter(21_000)).toBe('gone');
  expect(warnings).toEqual([expect.stringMatching(`STATE_LOST.*${HERE}`)]);
});

describe('a `viewer.left` event of `trackPresence` whose transition throws', () => {
  const leave = assign(({ context, event }) => {
    if (event.by === 'bob') throw new Error('no seat');
    return { gone: [...context.gone, event.by] };
  });
  const table = (more: object, ifThrows?: Kind['ifThrows']): Kind => {
    const on = { presence: { actions: trackPresence() }, 'viewer.left': { actions: leave } };
    const machine = counter({
      context: { online: [], gone: [] },
      states: { open: { on, ...more }, over: {} },
    });
    return { machine, ifThrows };
  };
  async function deserted(kind: Kind) {
    const all = await created(kind);
    const report = (...callers: string[]) => all.ask('presence', { from: 'web', callers });
    await report('ann', 'bob', 'cy', 'di');
    await report('di');
    await all.sim.advance(6_000);
    return { ...all, report };
  }

  test("is dropped with a warning under ifThrows: 'keep', and the departures of other viewers still apply", async () => {
    const { context, report, warnings } = await deserted(table({}, 'keep'));
    await report('di', 'eve');
    expect(await context()).toMatchObject({ online: ['di', 'eve'], gone: ['ann', 'cy'] });
    expect(warnings).toEqual([
      expect.stringMatching(
        `ROOM_THREW.*dropped a departure.*no seat \\(on "viewer.left", ${HERE}`,
      ),
    ]);
  });

  test('in an `always` is retried until a fix is deployed, and other viewers can join meanwhile', async () => {
    const guard = ({ context }: { context: { online: string[] } }) =>
      context.online.includes('di') && !context.online.includes('ann');
    const ending = (actions: unknown) =>
      table({ always: { guard, target: 'over', actions } }, 'keep');
    const { context, deploy, report, sim, stateAfter } = await deserted(ending(bug));
    await sim.advance(25_000);
    expect(await report('di', 'eve')).toBeUndefined();
    expect((await context()).online).toEqual(['ann', 'bob', 'cy', 'di', 'eve']);
    await deploy(ending(assign({ n: 1 })));
    expect(await stateAfter(15_000)).toBe('over 1');
  });

  test('in an `always` ends the room after an hour, although another viewer stays', async () => {
    const guard = ({ context }: { context: { online: string[] } }) =>
      context.online.includes('di') && !context.online.includes('ann');
    const { context, report, sim } = await deserted(
      table({ always: { guard, target: 'over', actions: bug } }, 'keep'),
    );
    for (let ms = 0; ms < HOUR + 120_000; ms += 10_000) {
      await sim.advance(10_000);
      await report('di').catch(() => {});
    }
    expect(await context()).toBeUndefined();
  });

  test("ends the room with ifThrows: 'end'", async () => {
    const { context, warnings } = await deserted(table({}, 'end'));
    expect(await context()).toBeUndefined();
    expect(warnings).toEqual([expect.stringMatching(/STATE_LOST.*no seat/)]);
  });
});

test('the error of an ask records the event and source line of the throw in its cause’s stack, but not in its message or fields', async () => {
  const { lots, sim, warnings } = await created({
    machine: counter({ on: { deal: { actions: bug } } }),
  });
  const error = (await sim.settle(
    lots
      .get('vase')
      .ask({ type: 'deal' })
      .catch((thrown) => thrown),
  )) as EntityError;
  expect(siteOf(error)).toMatch(new RegExp(`^on "deal", ${HERE}`));
  expect((error.cause as Error).stack).toMatch(
    new RegExp(`^Error: no score\\n +thrown on "deal", ${HERE}`),
  );
  expect(JSON.stringify([error, error.message, error.hint, String(error.cause)])).not.toContain(
    '.ts',
  );
  expect(warnings).toEqual([]);
});

test('an action that throws is reported with its event and line', async () => {
  const mail = () => JSON.parse('');
  const { ask, warnings } = await created({
    machine: counter({ on: { deal: { actions: mail } } }),
  });
  await ask('deal');
  expect(warnings).toEqual([expect.stringMatching(`"mail" threw.*\\(on "deal", ${HERE}`)]);
});

test('a wrong value of ifThrows is refused', async () => {
  await expect(site({ ...quiz([]), ifThrows: 'retry' as never })).rejects.toMatchObject({
    name: 'InvalidShardingOptionError',
    message: expect.stringContaining(`ifThrows must be 'keep' or 'end', got "retry"`),
  });
});
