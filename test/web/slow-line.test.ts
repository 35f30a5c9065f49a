import { expect, onTestFinished, test } from 'vitest';
import { assign, createMachine } from 'xstate';
import { connect } from '../../src/client/index.ts';
import { defineKind, entities } from '../../src/durable/index.ts';
import { createSimulation, seededRandom } from '../../src/testing/index.ts';
import { expose, web } from '../../src/web/index.ts';

const machine = createMachine({
  context: { count: 0 },
  on: { add: { actions: assign({ count: ({ context }) => context.count + 1 }) } },
});

/** A page whose request has just restarted, and whose entity `other` has changed meanwhile. */
async function open() {
  const sim = createSimulation({ seed: 1, nodes: 1 });
  sim.start();
  const counters = entities(sim.node('n1').cluster, defineKind({ name: 'counters', machine }));
  const exposed = expose(counters, {
    read: () => true,
    view: ({ context }) => context.count,
    events: { add: null },
    send: () => true,
  });
  const api = web({ caller: () => ({ id: 'ann' }), kinds: { counters: exposed } });
  onTestFinished(async () => {
    api.close();
    await sim.dispose();
  });
  await sim.settle(Promise.all(['own', 'other'].map((key) => counters.create(key, undefined))));
  const client = connect<typeof api>('http://counters.test', {
    async fetch(url, init) {
      // Longer than a page waits for a stream to confirm a response.
      if (url.endsWith('/watch')) await new Promise<void>((go) => sim.clock.setTimeout(go, 3_000));
      return api(new Request(url, init));
    },
    clock: sim.clock,
    random: seededRandom(1),
  });
  const [own, other] = [client.entity('counters', 'own'), client.entity('counters', 'other')];
  for (const entity of [own, other]) entity.subscribe(() => {});
  const rows = Array.from({ length: 12 }, (_, at) =>
    client.entity('counters', `row${at}`).subscribe(() => {}),
  );
  await sim.advance(4_000);
  // Like a component that mounts, this starts another request.
  client.entity('counters', 'third').subscribe(() => {});
  await sim.advance(100);
  await sim.settle(counters.get('other').ask({ type: 'add' }));
  return { sim, own, other, rows };
}

test('a stream that is slow to open still updates its entities while the page keeps unsubscribing from others', async () => {
  const { sim, other, rows } = await open();
  for (const row of rows) {
    row.unsubscribe();
    await sim.advance(2_200);
  }
  expect(other.getSnapshot()).toMatchObject({ context: 1, stale: false });
});

test('a stream that is slow to open still updates other entities while the page keeps sending events', async () => {
  const { sim, own, other } = await open();
  for (let clicks = 0; clicks < 12; clicks += 1) {
    own.send({ type: 'add' });
    await sim.advance(2_200);
  }
  expect(own.getSnapshot().context).toBe(12);
  expect(other.getSnapshot()).toMatchObject({ context: 1, stale: false });
});
