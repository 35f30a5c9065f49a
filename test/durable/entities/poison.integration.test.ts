import { firstValueFrom, skip } from 'rxjs';
import { expect, test } from 'vitest';
import { assign, createMachine, fromCallback, fromPromise, sendTo, setup } from 'xstate';
import { askEntity, step } from '../../../src/machine.ts';
import { adds, EntityNodes, type Life, list, sender, upTo } from './entity-nodes.ts';

/** Keys that begin with `bad` ask the test to kill their process. */
async function startJobs() {
  const running = new Set<string>();
  const state = { isDying: false, isCured: false, deaths: 0 };
  const poison = (key: string) => {
    state.isDying ||= key.startsWith('bad') && !state.isCured;
    // A process that dies here sends no further write.
    if (state.isDying) site.sim.store.cut();
    return true;
  };
  const work = fromCallback<{ type: string }, string>(({ input: key }) => {
    running.add(key);
    site.sim.clock.setTimeout(() => running.has(key) && poison(key), 200);
    return () => running.delete(key);
  });
  const jobs = setup({ actors: { work } }).createMachine({
    context: ({ input }) => input as { key: string },
    invoke: { src: 'work', input: ({ context }) => context.key },
  });
  const desks = createMachine({
    context: { seen: '' },
    on: {
      note: {
        guard: ({ event }) => poison(event.text),
        actions: assign({ seen: ({ context, event }) => `${context.seen} ${event.text}` }),
      },
    },
  });
  const site: EntityNodes = await EntityNodes.start(({ to }: Life) => [
    { name: 'jobs', machine: jobs },
    { name: 'desks', machine: desks },
    {
      name: 'writers',
      machine: createMachine({
        on: {
          write: {
            actions: sendTo(to('desks', 'd'), ({ event }) => ({ type: 'note', text: event.text })),
          },
        },
      }),
    },
  ]);
  const crash = () => {
    site.sim.kill('n1', { power: false });
    running.clear();
    site.sim.store.heal();
    site.sim.start('n1');
  };
  /** Advances the clock, and kills the process whenever poison work has run. */
  const live = async (ms: number) => {
    for (const end = site.sim.clock.now() + ms; site.sim.clock.now() < end;) {
      await site.sim.until(() => state.isDying, { withinMs: 1_000 }).catch(() => {});
      if (!state.isDying) continue;
      state.isDying = false;
      state.deaths += 1;
      crash();
    }
  };
  return { site, running, state, live, crash };
}

test('among many long-running invocations, the one that crashes halts, and retry reruns it', async () => {
  const { site, running, state, live } = await startJobs();
  for (const key of [...upTo(40).map(String), 'bad']) site.begin('jobs', key);
  await live(150_000);
  expect(state.deaths).toBe(7);
  expect(site.told.at(-1)).toMatch(/^entity.halted jobs\/bad: PoisonError/);
  const others = site.told.slice(0, -1).map((line) => line.replace(/ .*?:( \w+).*/, '$1'));
  expect(new Set(others)).toEqual(new Set(['entity.troubled ProbationError']));
  expect(running.size).toBe(40);
  state.isCured = true;
  await site.sim.settle(site.of('jobs').retry('bad'));
  expect(running.size).toBe(41);
});

/**
 * Starts a job that retries its work after a timeout. Each restart of the process takes longer than
 * that timeout. `beside` is a parallel region of the job.
 */
async function startRetries(pauseMs: number, beside = {}) {
  const state = { starts: 0 };
  const work = fromCallback(() => {
    state.starts += 1;
  });
  const actors = { work, endless: fromCallback(() => {}), brief: fromPromise(async () => {}) };
  const machine = setup({ actors }).createMachine({
    type: 'parallel',
    states: {
      beside,
      job: {
        initial: 'working',
        states: {
          working: { invoke: { src: 'work' }, after: { 5000: 'waiting' } },
          waiting: { after: { [pauseMs / 2]: 'soon' } },
          soon: { after: { [pauseMs / 2]: 'working' } },
        },
      },
    },
  });
  const site = await EntityNodes.start(() => [{ name: 'jobs', machine, idleMs: 10_000 }]);
  site.begin('jobs', 'a');
  /**
   * Kills and restarts the process once the work has started. Returns false if the work does not
   * start again.
   */
  const killAtNextStart = async () => {
    const { starts } = state;
    await site.sim.until(() => state.starts > starts, { withinMs: 40_000 }).catch(() => {});
    if (state.starts === starts) return false;
    await site.sim.advance(200);
    site.sim.kill('n1', { power: false });
    await site.sim.advance(5_000);
    site.sim.start('n1');
    return true;
  };
  return { site, killAtNextStart };
}

const beat = { invoke: { src: 'brief' }, after: { 700: { target: 'beat', reenter: true } } };
const heartbeat = { initial: 'beat', states: { beat } };

test.each([
  { pause: 'of a second', pauseMs: 1_000 },
  { pause: 'beyond the probation', pauseMs: 5_000 },
  { pause: 'beside other code', pauseMs: 5_000, beside: { invoke: { src: 'endless' } } },
  { pause: 'beside a heartbeat', pauseMs: 5_000, beside: heartbeat },
  { pause: 'in which the entity sleeps', pauseMs: 30_000 },
])(
  'work that crashes its process halts as poison, although it is retried after a timeout and a backoff $pause',
  async (shape) => {
    const { site, killAtNextStart } = await startRetries(shape.pauseMs, shape.beside);
    let deaths = 0;
    while (deaths < 10 && (await killAtNextStart())) deaths += 1;
    expect(deaths).toBeOneOf([6, 7]);
    expect(site.told).toEqual([expect.stringMatching(/^entity.halted jobs\/a: PoisonError/)]);
  },
);

test('work that crashes its process halts as poison, although each retry is triggered by the reply of another entity', async () => {
  let hasRun = false;
  const work = fromCallback(() => {
    hasRun = true;
  });
  const machine = setup({ actors: { work, look: askEntity('lists', 'look') } }).createMachine({
    initial: 'asking',
    states: {
      asking: { invoke: { src: 'look', input: { key: 'a', payload: {} }, onDone: 'working' } },
      working: { invoke: { src: 'work' }, after: { 2000: 'asking' } },
    },
  });
  const site = await EntityNodes.start(() => [
    { name: 'jobs', machine },
    { name: 'lists', machine: list },
  ]);
  site.begin('jobs', 'a');
  let deaths = 0;
  for (; deaths < 10; deaths += 1) {
    await site.sim.until(() => hasRun, { withinMs: 20_000 }).catch(() => {});
    if (!hasRun) break;
    await site.sim.advance(200);
    site.sim.kill('n1');
    hasRun = false;
    await site.sim.advance(5_000);
    site.sim.start('n1');
  }
  expect(deaths).toBeOneOf([6, 7]);
  expect(site.told).toEqual([expect.stringMatching(/^entity.halted jobs\/a: PoisonError/)]);
});

test('a retry that its process survives resets the crash count', async () => {
  const { site, killAtNextStart } = await startRetries(5_000);
  for (let round = 0; round < 3; round += 1) {
    for (let kills = 0; kills < 4; kills += 1) expect(await killAtNextStart()).toBe(true);
    await site.sim.advance(12_000);
  }
  expect(site.told).toEqual([]);
});

test.each([
  ['ends', true],
  ['freezes', false],
])(
  'an ask that %s its process fails with `crashed` after three nodes are lost, and all other asks succeed',
  async (_, power) => {
    const dead = new Set<string>();
    const site: EntityNodes = await EntityNodes.start(({ name }) => {
      const exit = () => {
        dead.add(name);
        // A dead process writes nothing.
        site.sim.store.cut(name);
        site.sim.kill(name, { power });
        return false;
      };
      const machine = createMachine({ on: { bad: { guard: exit }, good: {} } });
      return name === 'n1' ? [] : [{ name: 'jobs', machine }];
    }, 6);
    const ask = (key: string, type: string) =>
      site
        .get('jobs', key)
        .ask({ type }, { timeoutMs: 60_000 })
        .catch((error) => error);
    const keys = ['a', ...upTo(50).map(String)];
    const calls = [ask('a', 'bad'), ...keys.map((key) => ask(key, 'good'))];
    expect(await site.outcome(Promise.all(calls))).toMatchObject([
      { reason: 'crashed', delivered: 'maybe', retryable: false },
      ...keys.map(() => undefined),
    ]);
    expect(dead.size).toBe(3);
  },
);

test('an ask that crashes its process also fails when a supervisor restarts that node', async () => {
  const dead = new Set<number>();
  const site: EntityNodes = await EntityNodes.start(({ name, lives }) => {
    const exit = () => {
      if (dead.has(lives)) return false;
      dead.add(lives);
      site.sim.store.cut(name);
      site.sim.kill(name, { power: false });
      site.sim.clock.setTimeout(() => {
        site.sim.store.heal(name);
        site.sim.start(name);
      }, 500);
      return false;
    };
    const machine = createMachine({ on: { bad: { guard: exit } } });
    return name === 'n1' ? [] : [{ name: 'jobs', machine }];
  }, 2);
  const asked = site.get('jobs', 'a').ask({ type: 'bad' }, { timeoutMs: 60_000 });
  expect(await site.outcome(asked)).toMatchObject({ reason: 'crashed' });
  expect(dead.size).toBe(3);
});

test('a step that crashes its process halts as poison, even if it gets its permit only after the crash-loop isolation has ended', async () => {
  let hasRun = false;
  const slow = async ({ input }: { input: string }) => {
    hasRun ||= input === 'bad';
    await new Promise((resolve) => site.sim.clock.setTimeout(() => resolve(null), 4_000));
    // The other steps retry forever, and take the only permit.
    throw new Error('503');
  };
  const work = step(slow, { concurrency: 1, retries: Infinity, minDelayMs: 1, maxDelayMs: 1 });
  const machine = setup({ actors: { work } }).createMachine({
    context: ({ input }) => input as { key: string },
    invoke: { src: 'work', input: ({ context }) => context.key },
  });
  const site: EntityNodes = await EntityNodes.start(() => [{ name: 'jobs', machine }]);
  for (const key of ['a', 'b', 'c', 'bad']) site.begin('jobs', key);
  let deaths = 0;
  for (; deaths < 12; deaths += 1) {
    await site.sim.until(() => hasRun, { withinMs: 60_000 }).catch(() => {});
    if (!hasRun) break;
    await site.sim.advance(200);
    hasRun = false;
    await site.crash('n1', 0);
  }
  expect(deaths).toBeOneOf([6, 7]);
  expect(site.told.filter((line) => !/ProbationError|was interrupted/.test(line))).toEqual([
    expect.stringMatching(/^entity.halted jobs\/bad: PoisonError/),
  ]);
});

test('crashes are not counted against entities whose steps are only waiting for a permit', async () => {
  const work = step(() => new Promise(() => {}), { concurrency: 1, timeoutMs: 600_000 });
  const machine = setup({ actors: { work } }).createMachine({ invoke: { src: 'work' } });
  const site = await EntityNodes.start(() => [{ name: 'jobs', machine }]);
  for (const key of upTo(40)) site.begin('jobs', `${key}`);
  await site.sim.advance(100);
  for (let kills = 0; kills < 4; kills += 1) await site.crash();
  // No entity waits in crash-loop isolation.
  const asks = upTo(40).map((key) =>
    site.get('jobs', `${key}`).ask({ type: 'x' }, { timeoutMs: 500 }),
  );
  const reasons = asks.map((ask) => ask.catch(({ reason }) => reason));
  expect(new Set(await site.sim.settle(Promise.all(reasons)))).toEqual(new Set(['no_transition']));
});

test('repeated kills from outside do not fail any message, as long as the entity makes progress on its inbox', async () => {
  const machine = createMachine({
    context: { count: 0 },
    on: { add: { actions: assign({ count: ({ context }) => context.count + 1 }) } },
  });
  const site = await EntityNodes.start((life) => [
    { name: 'senders', machine: sender(life, 'sums') },
    ...(life.lives > 1 ? [{ name: 'sums', machine }] : []),
  ]);
  const events = adds(...upTo(5_000));
  await site.sim.settle(site.get('senders', 's').ask({ type: 'tell', to: 'a', events }));
  for (let kills = 0; kills < 10; kills += 1) {
    await site.crash('n1', 0);
    await site.sim.settle(firstValueFrom(site.get('sums', 'a').snapshots$.pipe(skip(1))));
  }
  await site.sim.advance(5_000);
  expect([await site.context('sums', 'a'), site.letters, site.told]).toEqual([
    { count: 5_000 },
    [],
    [],
  ]);
});

test('repeated kills from outside halt no entity, as long as some processes survive the crash-loop isolation', async () => {
  const { site, running, crash } = await startJobs();
  for (const key of upTo(5)) site.begin('jobs', `${key}`);
  for (let kills = 0; kills < 20; kills += 1) {
    await site.sim.advance(kills % 4 === 0 ? 4_500 : 1_000);
    crash();
  }
  await site.sim.advance(5_000);
  expect(site.told.filter((line) => !line.includes('ProbationError'))).toEqual([]);
  expect(running.size).toBe(5);
});

test('graceful stops in quick succession are not counted as crashes', async () => {
  const { site, running } = await startJobs();
  site.begin('jobs', 'good');
  for (let deploys = 0; deploys < 10; deploys += 1) {
    await site.sim.advance(1_000);
    site.sim.stop('n1');
    await site.sim.advance(1_000);
    site.sim.kill('n1', { power: false });
    site.sim.start('n1');
  }
  await site.sim.advance(1_000);
  expect([site.told, running.size]).toEqual([[], 1]);
});

test('a message that kills its process becomes a dead letter, and the messages before and after it run', async () => {
  const { site, live } = await startJobs();
  for (const text of ['first', 'bad', 'last'])
    site.get('writers', 'w').send({ type: 'write', text });
  await live(60_000);
  expect(await site.context('desks', 'd')).toEqual({ seen: ' first last' });
  expect(site.letters).toEqual(['desks/d note halted']);
  expect(await site.deadRows('desks')).toEqual([expect.stringMatching(/^d halted PoisonError/)]);
});

test('a graceful stop right after the write that counts an attempt is not counted as a crash', async () => {
  const { site, running, crash: restart } = await startJobs();
  const { sim } = site;
  site.begin('jobs', 'a');
  await sim.advance(1_000);
  sim.store.degrade({ latencyMs: { min: 100, max: 100 } });
  restart();
  for (const _ of upTo(7)) {
    const { lastWriteAtMs } = sim.store;
    await sim.until(() => sim.store.lastWriteAtMs > lastWriteAtMs);
    await sim.settle(sim.node('n1').cluster.stop());
    restart();
  }
  await sim.advance(30_000);
  expect(site.told.filter((line) => line.includes('PoisonError'))).toEqual([]);
  expect([...running]).toEqual(['a']);
});
