import { expect, test } from 'vitest';
import { start, track } from './result.fixtures.ts';

test('`result()` gets the output even with `forgetAfterMs: 1`, whenever the entity finishes', async () => {
  const { sim, tabs, settle } = await start({ forgetAfterMs: 1 });
  // The first entity finishes before the call arrives. Others finish while the request of
  // `result()` is being renewed.
  const times = [0, 500, ...Array.from({ length: 20 }, (_, ms) => 47_998 + ms)];
  const results = times.map(async (ms) => (await tabs.create(`t${ms}`, { ms })).result());
  expect(await settle(Promise.all(results))).toEqual(times.map(() => ({ total: 0 })));
  await sim.advance(1_000);
  expect(await settle(tabs.get('t48000').snapshot())).toBeUndefined();
  expect(await settle(tabs.get('t48000').result())).toEqual({ total: 0 });
  await settle(tabs.forget('t48000'));
  await expect(settle(tabs.get('t48000').result())).rejects.toMatchObject({ reason: 'not_found' });
  await expect(settle(tabs.get('t500').result())).rejects.toMatchObject({ reason: 'not_found' });
});

test('`result()` keeps waiting across a hand-over, crashes, and a period in which no node serves the kind', async () => {
  const { sim, tabs, settle } = await start({ nodes: 2 });
  const keys = ['a', 'b', 'c', 'd', 'e', 'f'];
  const all = await settle(Promise.all(keys.map((key) => tabs.create(key, {}))));
  const outcome = track(Promise.all(all.map((tab) => tab.result())));
  const tell = (type: 'add' | 'close') => settle(Promise.all(all.map((tab) => tab.ask({ type }))));
  await sim.advance(100);
  await settle(sim.node('n1').cluster.stop());
  await tell('add');
  sim.kill('n2', { power: false });
  await sim.advance(70_000);
  sim.start('n2');
  // The seed of n2 has stopped, and the caller's backoff may exceed the timeout of an ask.
  await sim.waitForConvergence();
  await tell('add');
  sim.kill('n2', { power: true });
  sim.start('n2');
  await sim.advance(10_000);
  expect(outcome.now).toBe('waits');
  await tell('close');
  await sim.advance(100);
  expect(outcome.now).toEqual(keys.map(() => ({ total: 2 })));
});
