import { expect, onTestFinished } from 'vitest';
import { setup } from 'xstate';
import { defineKind, entities } from '../../../src/durable/index.ts';
import { step } from '../../../src/machine.ts';
import { createSimulation } from '../../../src/testing/index.ts';

const HOUR_MS = 3_600_000;

/**
 * Starts one export, which runs on n1 until the test finishes it. n1 has the option `leaseMs`. With
 * `hasRival`, a second node with the default lease also serves the kind.
 */
export async function startExport({ leaseMs = 4_000, hasRival = true } = {}) {
  const log: { readonly what: string; readonly atMs: number }[] = [];
  const reports: string[] = [];
  let finish = () => {};
  const note = (what: string) => log.push({ what, atMs: sim.clock.now() });
  const kindOf = (node: string) => {
    const render = step(
      ({ signal }) =>
        new Promise<void>((resolve) => {
          if (log.length === 0 && node !== 'n1') return resolve();
          note(`${node} starts`);
          const abort = () => note(`${node} aborts`);
          signal.addEventListener('abort', abort);
          finish = () => {
            signal.removeEventListener('abort', abort);
            resolve();
          };
        }),
      { timeoutMs: HOUR_MS },
    );
    const machine = setup({ actors: { render } }).createMachine({
      initial: 'working',
      states: { working: { invoke: { src: 'render', onDone: 'done' } }, done: {} },
    });
    return defineKind({ name: 'exports', machine });
  };
  const sim = createSimulation({
    config: { clusterSecret: 'the secret of a simulated service' },
    nodes: [{ name: 'n1', config: { leaseMs } }, ...(hasRival ? [{ name: 'n2' }] : [])],
    onStart: ({ name, cluster }) => {
      entities(cluster, kindOf(name));
      cluster.events$.subscribe((event) => {
        if (event.type.startsWith('store.')) reports.push(`${name} ${event.type}`);
        if (event.type === 'entity.troubled')
          reports.push(`${name} ${event.entity}: ${event.error}`);
        if (event.type === 'warning') reports.push(`${name} ${event.code}: ${event.message}`);
      });
    },
  });
  onTestFinished(() => sim.dispose());
  sim.start();
  await sim.advance(2_000);
  const exports = entities<ReturnType<typeof kindOf>>(sim.node('n1').cluster, { name: 'exports' });
  // Exports finish immediately on n2. Keep creating them until a key is assigned to n1.
  let key = '';
  while (log.length === 0 && key.length < 20) {
    key += 'a';
    await sim.settle(exports.create(key));
    await sim.advance(100);
  }
  const events = () => log.map(({ what }) => what);
  expect(events()).toEqual(['n1 starts']);
  return {
    sim,
    key,
    reports,
    events,
    finish: () => finish(),
    state: async () => (await sim.settle(exports.get(key).snapshot()))?.value,
    /** Runs the simulation until `what` is logged, and returns how many seconds that took. */
    async secondsUntil(what: string) {
      const sinceMs = sim.clock.now();
      await sim.until(() => events().includes(what), { withinMs: 120_000 });
      return ((log.find((each) => each.what === what)?.atMs ?? 0) - sinceMs) / 1_000;
    },
  };
}

export const between = (least: number, most: number) =>
  expect.toSatisfy((value: number) => value >= least && value <= most, `${least} to ${most}`);
