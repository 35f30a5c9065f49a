/** A simulated worker whose writes are slow enough that a burst of jobs backs up in its inbox. */
import { onTestFinished } from 'vitest';
import { defineKind, type EntityStore, entities } from '../../../src/durable/index.ts';
import type { StoreSession } from '../../../src/durable/store/entity-store.ts';
import { type LimitOptions, limit, type StepOptions, sequence } from '../../../src/machine.ts';
import { createSimulation } from '../../../src/testing/index.ts';
import { wrapped } from '../store/changes.ts';

export interface Report {
  readonly key: string;
  readonly tenant: string;
}

const typedKind = defineKind({ name: 'reports', machine: sequence<Report>().sleep('a', 0).done() });

export const byTenant = ({ input }: { readonly input: Report }) => input.tenant;

export const reportsOf = (tenant: string, count: number, from = 0): Report[] =>
  Array.from({ length: count }, (_, n) => ({ key: `${tenant}${from + n}`, tenant }));

interface Setting {
  readonly options?: StepOptions<Report>;
  readonly permits?: LimitOptions;
  /** The worker writes one record in this time. */
  readonly writeMs?: number;
  /** How long it takes to find the jobs that wait for permits, as after a restart. */
  readonly dueMs?: number;
  /** Awaited before each `peek`. */
  beforePeek?(sleep: (ms: number) => Promise<void>): unknown;
}

export async function reportingService(setting: Setting = {}) {
  const { options = { group: byTenant }, permits = { concurrency: 5 }, writeMs = 4 } = setting;
  const started: string[] = [];
  const stored = new Set<string>();
  const peekedAt: number[] = [];
  const sim = createSimulation({
    seed: 3,
    nodes: [{ name: 'worker' }, { name: 'api' }],
    maxTraceLines: 1,
    onStart: ({ cluster, clock, name }) => {
      if (name === 'api') return;
      const sleep = (ms: number) => new Promise<void>((resolve) => clock.setTimeout(resolve, ms));
      let freeAt = 0;
      const slowed = (session: StoreSession) =>
        wrapped(session, {
          write: async (request) => {
            freeAt = Math.max(freeAt, clock.now()) + writeMs;
            await sleep(freeAt - clock.now());
            const isWritten = await session.write(request);
            if (request.body) stored.add(request.key);
            return isWritten;
          },
          due: async (shards, before, ...rest) => {
            if (setting.dueMs && before < 0) await sleep(setting.dueMs);
            return session.due(shards, before, ...rest);
          },
          peek: async (query) => {
            peekedAt.push(clock.now());
            await setting.beforePeek?.(sleep);
            return session.peek(query);
          },
        });
      const store = wrapped<EntityStore>(sim.store, {
        open: async (name) => slowed(await sim.store.open(name, clock)),
      });
      const render = async ({ input }: { readonly input: Report }) => {
        started.push(input.key);
        await sleep(10);
      };
      const machine = sequence<Report>()
        .step('render', render, { limit: limit('renderer', permits), ...options })
        .done();
      entities(cluster, defineKind({ name: 'reports', machine }), { store });
    },
  });
  onTestFinished(() => sim.dispose());
  sim.start();
  await sim.waitForConvergence();
  await sim.advance(3_000);
  const reports = entities<typeof typedKind>(
    sim.node('api').cluster,
    { name: 'reports' },
    { store: sim.store },
  );
  const add = (inputs: readonly Report[]) =>
    sim.settle(
      Promise.all(inputs.map((input) => reports.create(input.key, input, { wait: false }))),
    );
  /** Lets up to a minute pass. */
  const until = async (isTrue: () => boolean) => {
    for (let ms = 0; ms < 60_000 && !isTrue(); ms += 20) await sim.advance(20);
  };
  /** Adds a job, and returns how many others have left the inbox before it did. */
  const passing = async (input: Report) => {
    // Let the worker learn of the earlier jobs first.
    await sim.advance(100);
    await add([input]);
    const before = stored.size;
    await until(() => stored.has(input.key));
    return stored.has(input.key) ? [...stored].indexOf(input.key) - before : Number.NaN;
  };
  return { sim, reports, started, stored, peekedAt, add, until, passing };
}
