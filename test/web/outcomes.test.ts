/**
 * What a page and `onError` are told about an event that runs into a deploy, a size limit, or a
 * machine that does not reply.
 */
import * as v from 'valibot';
import { expect, onTestFinished, test, vi } from 'vitest';
import { assign, setup } from 'xstate';
import { connect } from '../../src/client/index.ts';
import { defineKind, entities } from '../../src/durable/index.ts';
import { liveKindOf } from '../../src/durable/live.ts';
import { createSimulation, seededRandom } from '../../src/testing/index.ts';
import { expose, web } from '../../src/web/index.ts';

const machine = setup({
  types: {
    input: {} as number,
    context: {} as { fills: number; text: string; asker?: unknown },
    events: {} as { type: 'fill'; size: number } | { type: 'hold'; replyTo?: unknown },
  },
}).createMachine({
  context: ({ input }) => ({ fills: 0, text: 'x'.repeat(input) }),
  on: {
    fill: {
      actions: assign(({ context, event }) => ({
        fills: context.fills + 1,
        text: 'x'.repeat(event.size),
      })),
    },
    hold: { actions: assign({ asker: ({ event }) => event.replyTo }) },
  },
});
const older = defineKind({ name: 'pads', machine });
const newer = defineKind({ name: 'pads', machine, version: 2, migrate: { 1: {} } });
const LARGE = 1_500_000;

/** The handler is on `n1`. `n2` starts later, with the next version. */
async function open() {
  const sim = createSimulation({
    seed: 1,
    nodes: 2,
    onStart: ({ name, cluster }) => void (name === 'n2' && entities(cluster, newer)),
  });
  sim.start('n1');
  const pads = entities(sim.node('n1').cluster, older);
  const errors: string[] = [];
  const exposed = expose(pads, {
    read: () => true,
    send: () => true,
    view: ({ context }) => context.fills,
    events: { fill: v.object({ size: v.number() }), hold: null },
    create: { schema: v.number(), allow: () => true, input: ({ data }) => data },
  });
  const api = web({
    caller: () => ({ id: 'ann' }),
    kinds: { pads: exposed },
    onError: (error) => errors.push(String(error)),
  });
  onTestFinished(async () => {
    api.close();
    await sim.dispose();
  });
  const client = connect<typeof api>('http://pads.test', {
    fetch: (url, init) => api(new Request(url, init)),
    clock: sim.clock,
    random: seededRandom(1),
  });
  const settle = (promise: Promise<unknown>) =>
    sim.settle(
      promise.catch((error: unknown) => error),
      { withinMs: 60_000 },
    );
  await settle(pads.create('p', 0));
  return { sim, pads, errors, client, settle, pad: client.entity('pads', 'p') };
}

test('an event or a creation succeeds although its state exceeds one message', async () => {
  const { client, pad, settle } = await open();
  expect(await settle(pad.ask({ type: 'fill', size: LARGE }))).toBeUndefined();
  expect(await settle(client.entity('pads', 'q').create(LARGE))).toBeUndefined();
});

test('an event that the rules have allowed for version 1 does not run if the entity has meanwhile moved to version 2', async () => {
  const { sim, pads, pad, errors, settle } = await open();
  // The entity moves to the next version between the read for the rules and the event.
  const live = liveKindOf(pads);
  if (!live) throw new Error('the kind is not served');
  const before = await sim.settle(live.read('p'));
  sim.start('n2');
  await sim.advance(30_000);
  vi.spyOn(live, 'read').mockResolvedValueOnce(before);
  const outcome = await settle(pad.ask({ type: 'fill', size: 1 }, { timeoutMs: 3_000 }));
  expect(outcome).toMatchObject({ reason: 'timeout', delivered: 'no' });
  expect(await settle(pads.get('p').snapshot())).toMatchObject({ context: { fills: 0 } });
  expect(errors[0]).toContain('has version 2, and the rules here are for 1');
  expect(errors[0]).toMatch(/^OtherVersionError: .* expected while a deploy lasts$/);
});

test('if a machine stores the `replyTo` of a page’s event and never replies, the ask times out and `onError` names the field', async () => {
  const { pad, errors, settle } = await open();
  const outcome = await settle(pad.ask({ type: 'hold' }));
  expect(outcome).toMatchObject({ reason: 'timeout', delivered: 'yes' });
  expect(errors[0]).toMatch(/"hold".*keeps its replyTo at .*asker/);
});

test('`reconnect` clears the validation issues of a failed event, because they may quote the previous user’s input', async () => {
  const { sim, client, pad, settle } = await open();
  const card = { type: 'fill', size: '4111' as never } as const;
  await settle(pad.ask(card));
  expect(pad.getSnapshot().failure?.issues?.[0]?.message).toContain('4111');
  const shown = () => [pad.getSnapshot().failure?.reason, pad.getSnapshot().failure?.issues];
  client.reconnect();
  expect(shown()).toEqual(['invalid', undefined]);

  pad.subscribe(() => {});
  await sim.advance(500);
  const asked = pad.ask(card);
  client.reconnect();
  await settle(asked);
  expect(shown()).toEqual(['invalid', undefined]);
});

test('a non-string key is reported as missing, without affecting other entities of its page', async () => {
  const { sim, client, pad } = await open();
  const all = [pad, client.entity('pads', undefined as never), client.entity('pads', 7 as never)];
  for (const entity of all) entity.subscribe(() => {});
  await sim.advance(500);
  expect(all.map((entity) => entity.getSnapshot().status)).toEqual([
    'active',
    'missing',
    'missing',
  ]);
});
