/** Rooms with children, delays and invocations move to and from nodes of the last release. */
import { buildSync } from 'esbuild';
import { expect, onTestFinished, test } from 'vitest';
import { createActor, SimulatedClock } from 'xstate';
import { eventFor, inChartOrder, machineOf, reorderRegions } from '../../campaigns/moves/plain.ts';
import { LAST_RELEASE } from '../../harness/release.mjs';
import type { Rooms } from '../../src/rooms/index.ts';
import { seededRandom } from '../../src/testing/clock/random.ts';
import { type Build, Member, type Scene } from './member.ts';
import { describeLastRelease } from './release.ts';

const HOUR_MS = 3_600_000;

/** Returns a function that starts a node, lets it serve, and stops the previous node. */
function deploys() {
  let former: Awaited<ReturnType<typeof Member.start>> | undefined;
  let count = 0;
  return async (build: Build, serve: (member: Member) => Promise<unknown>) => {
    const seeds = former ? [former.id] : [];
    const member = await Member.start(build, {
      nodeName: `n${count++}`,
      seeds,
      leaveTimeoutMs: 30_000,
      joinTimeoutMs: 30_000,
    });
    onTestFinished(() => member.kill());
    await serve(member);
    await former?.run(({ cluster }) => cluster.stop());
    former = member;
    return member;
  };
}

async function serveGenerated(
  { cluster, rooms, xstate }: Scene,
  source: string,
  seeds: number[],
  roundMs: number,
) {
  const loaded = { exports: {} as { machineOf: typeof machineOf } };
  new Function('module', 'require', source)(loaded, () => xstate);
  for (const seed of seeds) {
    const machine = loaded.exports.machineOf(seed, roundMs, false);
    const kind = rooms(cluster, { name: `seed-${seed}`, machine });
    Reflect.set(globalThis, `seed-${seed}`, kind);
    await kind.list();
  }
}

/** The second version adds a listener before the first, a delay, and a field for `onSnapshot`. */
async function serveTable(
  { cluster, rooms, xstate, machine: { reply } }: Scene,
  isSecond: boolean,
) {
  const {
    assign,
    createMachine,
    fromCallback,
    fromPromise,
    fromTransition,
    spawnChild,
    stopChild,
  } = xstate;
  const actors = {
    prices: fromCallback(() => {}),
    metrics: fromCallback(() => {}),
    save: fromPromise(async () => 'saved'),
    score: fromTransition((score) => score, 7),
  };
  const mirror = assign({ score: ({ event }) => event.snapshot.context });
  type Facts = { context: { score: number; saved: ReturnType<typeof xstate.createActor> } };
  const config: object = {
    context: isSecond ? { score: 0 } : {},
    entry: assign(({ spawn, self }) => ({
      ...{ saved: spawn('save'), guest: spawn('score') },
      // XState does not persist a reference in a map, so the move has to mark it.
      seats: new Map([['host', self]]),
    })),
    invoke: [
      ...(isSecond ? [{ src: 'metrics' }] : []),
      { src: 'prices', onError: { actions: () => {} } },
      { id: 'score', src: 'score', onSnapshot: { actions: isSecond ? mirror : [] } },
    ],
    after: { 3600000: {}, ...(isSecond && { 1: { actions: assign({ score: -1 }) } }) },
    on: {
      leave: { actions: stopChild(({ context }) => context.guest) },
      peek: {
        actions: assign({ last: ({ context }) => context.guest?.getSnapshot().context.toFixed() }),
      },
      save: { actions: [spawnChild('save'), spawnChild(actors.save)] },
      read: {
        actions: reply(({ context }: Facts) => [context.score, context.saved.getSnapshot().output]),
      },
    },
  };
  const kind = rooms(cluster, {
    name: 'tables',
    machine: createMachine(config, { actors }),
  });
  Reflect.set(globalThis, 'tables', kind);
  await kind.list();
}

/** Creates the room if asked to, and resolves to the last reply and the state after the events. */
async function play(_: Scene, name: string, isNew: boolean, events: { type: string }[]) {
  const kind: Rooms = Reflect.get(globalThis, name);
  if (isNew) await kind.create('key', undefined);
  let reply: unknown;
  for (const event of events) reply = await kind.get('key').ask(event);
  const state = await kind.get('key').snapshot();
  return { reply, state: [state?.value, state?.context.trace] };
}

describeLastRelease('rooms that move beside release', () => {
  test('rooms of randomly generated machines behave like plain XState while they move to and from the release', {
    timeout: 180_000,
  }, async () => {
    const [bundled] = buildSync({
      entryPoints: ['campaigns/moves/plain.ts'],
      bundle: true,
      format: 'cjs',
      external: ['xstate'],
      write: false,
    }).outputFiles;
    const seeds = Array.from({ length: 16 }, (_, at) => at + 1);
    let isToday = false;
    const plain = seeds.map((seed) =>
      inChartOrder(
        createActor(machineOf(seed, HOUR_MS, false), { clock: new SimulatedClock() }),
        () => isToday,
      ).start(),
    );
    const [deploy, random] = [deploys(), seededRandom(1)];
    for (const [turn, build] of (
      [LAST_RELEASE, 'today', LAST_RELEASE, 'today'] as const
    ).entries()) {
      const member = await deploy(build, (next) =>
        next.run(serveGenerated, String(bundled?.text), seeds, HOUR_MS),
      );
      isToday = build === 'today';
      for (const [at, actor] of plain.entries()) {
        const name = `seed-${seeds[at]}`;
        if (turn === 0) await member.run(play, name, true, []);
        for (let count = 0; count < 4; count += 1) {
          const event = eventFor(actor.getSnapshot(), random.float());
          if (event) actor.send(event);
          const { state } = await member.run(play, name, false, event ? [event] : []);
          const { value, context } = actor.getSnapshot();
          expect(state, `${name}, turn ${turn}`).toEqual([value, context.trace]);
        }
        reorderRegions(actor, 'room');
      }
    }
  });

  test.each([
    [LAST_RELEASE, 'today'],
    ['today', LAST_RELEASE],
    ['today', 'today'],
  ] as const)(
    'a room keeps its children in a deploy that adds an invocation and a delay to its machine, from %s to %s',
    async (from, to) => {
      const deploy = deploys();
      const first = await deploy(from, (next) => next.run(serveTable, false));
      await first.run(play, 'tables', true, [{ type: 'leave' }]);
      const second = await deploy(to, (next) => next.run(serveTable, true));
      const events = ['leave', 'peek', 'save', 'read'].map((type) => ({ type }));
      expect((await second.run(play, 'tables', false, events)).reply).toEqual([7, 'saved']);
    },
  );
});
