/** Services with different workloads share one `concurrency`, each on its own nodes. */
import { describe, expect, test } from 'vitest';
import { defineKind, entities } from '../../../src/durable/index.ts';
import { limit, sequence } from '../../../src/machine.ts';
import { createSimulation } from '../../../src/testing/index.ts';
import { upTo } from '../entities/entity-nodes.ts';

interface Service {
  /** The numbers of the nodes that serve the kind, from 1. */
  readonly nodes: readonly number[];
  /** The duration of a call, or a function of the call's number. */
  readonly callMs: number | ((call: number) => number);
  /** Default: true. */
  readonly isLimited?: boolean;
  readonly group?: string;
  /** If true, each call that ends creates a new job. */
  readonly isEndless?: boolean;
}

/** Serves one kind of job for each service. A statement of the store takes 2 to 4 ms. */
async function startServices<TName extends string>(
  concurrency: number,
  services: Readonly<Record<TName, Service>>,
) {
  const provider = limit('provider', { concurrency });
  const all = Object.entries<Service>(services);
  const names = upTo(Math.max(...all.flatMap(([, { nodes }]) => nodes))).map((n) => `n${n + 1}`);
  /** How long each call of a kind has waited since the creation of its job. */
  const waitsMs = new Map(all.map(([kind]) => [kind, [] as number[]]));
  const creators = new Map<string, (key: string, isAwaited: boolean) => Promise<unknown>>();
  let [jobs, running, mostAtOnce] = [0, 0, 0];
  const sim = createSimulation({
    seed: 1,
    maxTraceLines: 1,
    nodes: names.map((name) => ({ name, seeds: names })),
    store: { latencyMs: { min: 2, max: 4 } },
    onStart: ({ cluster, clock, name }) => {
      for (const [kind, { nodes, callMs, isLimited = true, group, isEndless }] of all) {
        if (!nodes.includes(names.indexOf(name) + 1)) continue;
        const call = async ({ input }: { readonly input: { readonly at: number } }) => {
          const count = waitsMs.get(kind)?.push(sim.clock.now() - input.at) ?? 0;
          running += 1;
          mostAtOnce = Math.max(mostAtOnce, running);
          const ms = typeof callMs === 'number' ? callMs : callMs(count);
          await new Promise<void>((resolve) => clock.setTimeout(resolve, ms));
          running -= 1;
          if (isEndless) void create(kind as TName, false);
        };
        const options = {
          ...(isLimited && { limit: provider }),
          ...(group && { group: () => group }),
        };
        const machine = sequence<{ at: number }>().step('call', call, options).done();
        const served = entities(cluster, defineKind({ name: kind, machine }));
        creators.set(kind, (key, isAwaited) =>
          served.create(key, { at: sim.clock.now() }, isAwaited ? {} : { wait: false }),
        );
      }
    },
  });
  sim.start();
  await sim.advance(16_000);
  const create = (kind: TName, isAwaited: boolean) => {
    jobs += 1;
    return creators.get(kind)?.(`job-${jobs}`, isAwaited);
  };
  const waitsOf = (kind: TName) => waitsMs.get(kind) ?? [];
  return {
    sim,
    mostAtOnce: () => mostAtOnce,
    /** Stores the jobs at once. */
    add: (kind: TName, count: number) =>
      sim.settle(Promise.all(upTo(count).map(() => create(kind, false)))),
    /** Creates jobs at a steady rate, and returns how long each of the started jobs has waited. */
    async feed(kind: TName, perSecond: number, seconds: number) {
      for (const _ of upTo(perSecond * seconds)) {
        void create(kind, true);
        await sim.advance(1_000 / perSecond);
      }
      return waitsOf(kind);
    },
    /** The calls that start each second, measured after a warm-up. */
    async rateOf(kind: TName, warmUpMs: number, ms: number) {
      await sim.advance(warmUpMs);
      const before = waitsOf(kind).length;
      await sim.advance(ms);
      return ((waitsOf(kind).length - before) * 1_000) / ms;
    },
  };
}

describe("a service with a steady load that shares a limit with another service's backlog", () => {
  const chats = { nodes: [1], callMs: 2_000 };
  const summaries = { nodes: [2, 3, 4], callMs: 400 };

  test('keeps up although it needs twice its share of the permits', async () => {
    const { sim, add, feed, mostAtOnce } = await startServices(24, { chats, summaries });
    await add('summaries', 900);
    await sim.advance(1_000);
    const waitsMs = await feed('chats', 6, 15);
    expect(waitsMs.length).toBeGreaterThanOrEqual(88);
    expect(Math.max(...waitsMs)).toBeLessThan(1_000);
    expect(mostAtOnce()).toBe(24);
  });

  test('catches up after a burst larger than `concurrency` if each service has a `group`', async () => {
    const { sim, add, feed } = await startServices(24, {
      chats: { ...chats, group: 'chats' },
      summaries: { ...summaries, group: 'summaries' },
    });
    await add('summaries', 900);
    await sim.advance(1_000);
    await add('chats', 40);
    const waitsMs = await feed('chats', 6, 20);
    expect(waitsMs.length).toBeGreaterThanOrEqual(158);
    expect(Math.max(...waitsMs.slice(-10))).toBeLessThan(1_000);
  });

  test('keeps up with short calls although the calls of the backlog are long', async () => {
    const { sim, add, feed } = await startServices(40, {
      searches: { nodes: [1], callMs: 100 },
      summaries: { nodes: [2], callMs: (call) => 1_000 + ((call * 613) % 2_000) },
    });
    await add('summaries', 300);
    await sim.advance(3_000);
    const waitsMs = await feed('searches', 100, 10);
    expect(waitsMs.length).toBeGreaterThan(900);
    expect(Math.max(...waitsMs.slice(-100))).toBeLessThan(1_000);
  });
});

describe('short jobs keep their share of a limit while long jobs keep arriving,', () => {
  const services = {
    mails: { nodes: [1], callMs: 100 },
    exports: {
      nodes: [2],
      isEndless: true,
      callMs: (call: number) => 2_000 + ((call * 1_613) % 2_000),
    },
  };

  test('so that a steady service catches up after a burst', async () => {
    const { add, feed } = await startServices(12, services);
    await feed('mails', 40, 1);
    await add('exports', 11);
    await feed('mails', 40, 3);
    await add('mails', 100);
    const waitsMs = await feed('mails', 40, 20);
    expect(waitsMs.length).toBeGreaterThan(1_020);
    expect(Math.max(...waitsMs.slice(-40))).toBeLessThan(1_500);
  });

  test('so that a backlog keeps its rate if the long jobs want the whole limit', async () => {
    const { add, rateOf } = await startServices(12, services);
    await add('mails', 800);
    await add('exports', 16);
    expect(await rateOf('mails', 4_000, 6_000)).toBeGreaterThan(45);
  });
});

describe('a backlog of short jobs keeps its rate', () => {
  test('while another service holds more than its share of the permits and wants no more', async () => {
    const { add, rateOf } = await startServices(34, {
      exports: { nodes: [1], callMs: 50_000 },
      mails: { nodes: [2, 3, 4, 5, 6], callMs: 30 },
    });
    await add('exports', 10);
    await add('mails', 2_200);
    expect(await rateOf('mails', 1_500, 1_000)).toBeGreaterThan(500);
  });

  test('while two other services hold one permit each', async () => {
    const { add, rateOf } = await startServices(12, {
      mails: { nodes: [1], callMs: 30 },
      exports: { nodes: [2], callMs: 50_000 },
      imports: { nodes: [3], callMs: 50_000 },
    });
    await add('exports', 1);
    await add('imports', 1);
    await add('mails', 1_000);
    expect(await rateOf('mails', 1_500, 1_500)).toBeGreaterThan(250);
  });

  test('while another service has a backlog of long jobs', async () => {
    const { add, rateOf } = await startServices(12, {
      mails: { nodes: [1], callMs: 100 },
      exports: { nodes: [2], callMs: (call) => 2_000 + ((call * 1_613) % 4_000) },
    });
    await add('mails', 1_200);
    await add('exports', 100);
    expect(await rateOf('mails', 6_000, 8_000)).toBeGreaterThan(50);
  });

  test.each([
    ['half of the workers serve a new kind with the same limit', { nodes: [1, 2, 3] }],
    ['one worker also serves a kind without the limit', { nodes: [1], isLimited: false }],
  ])('while %s', async (_, other) => {
    const { add, rateOf } = await startServices(24, {
      mails: { nodes: [1, 2, 3, 4, 5, 6], callMs: 30 },
      other: { callMs: 30, ...other },
    });
    await add('mails', 2_200);
    expect(await rateOf('mails', 1_500, 1_000)).toBeGreaterThan(500);
  });
});
