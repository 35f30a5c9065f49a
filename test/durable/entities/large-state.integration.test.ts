import { expect, onTestFinished, test } from 'vitest';
import { assign, createMachine } from 'xstate';
import { defineKind, entities } from '../../../src/durable/index.ts';
import { createSimulation } from '../../../src/testing/index.ts';

const machine = createMachine({
  context: { title: 'a chat', messages: [] as string[] },
  on: {
    say: {
      actions: assign({ messages: ({ context }) => [...context.messages, '.'.repeat(10_000)] }),
    },
  },
});

test('a record above half of `maxMessageBytes` is reported once for each kind', async () => {
  const sim = createSimulation({ nodes: 1, config: { limits: { maxMessageBytes: 110_000 } } });
  onTestFinished(() => sim.dispose());
  sim.start();
  const { cluster } = sim.node('n1');
  const warnings: string[] = [];
  cluster.events$.subscribe((event) => {
    const isMeant = event.type === 'warning' && event.code === 'CHARTMESH_LARGE_STATE';
    if (isMeant) warnings.push(event.message);
  });
  const serve = (name: string) =>
    entities(cluster, defineKind({ name, machine, input: () => undefined }));
  const [chats, notes] = [serve('chats'), serve('notes')];
  const say = async (kind: typeof chats, key: string, times: number) => {
    for (let at = 0; at < times; at += 1) await sim.settle(kind.get(key).ask({ type: 'say' }));
  };
  await say(chats, 'c-1', 5);
  expect(warnings).toEqual([]);
  await say(chats, 'c-1', 2);
  await say(chats, 'c-2', 6);
  await say(notes, 'n-1', 6);
  expect(warnings).toEqual([
    expect.stringMatching(
      /^The entity "chats\/c-1" stores 60 kB, of which about 60 kB are in "context.messages"\..*docs\/recipes\/agent.md/,
    ),
    expect.stringContaining('"notes/n-1"'),
  ]);
});

test('a state with over 65,000 values causes no warning, and can be read', async () => {
  const sim = createSimulation({ nodes: 1 });
  onTestFinished(() => sim.dispose());
  sim.start();
  const { cluster } = sim.node('n1');
  const warnings: string[] = [];
  cluster.events$.subscribe((event) => {
    const isMeant = event.type === 'warning' && event.code === 'CHARTMESH_LARGE_STATE';
    if (isMeant) warnings.push(event.message);
  });
  const machine = createMachine({
    context: { readings: [] as number[] },
    on: {
      add: {
        actions: assign({
          readings: ({ context }) => context.readings.concat(Array(66_000).fill(1)),
        }),
      },
    },
  });
  const kind = defineKind({ name: 'meters', machine, input: () => undefined });
  const meter = entities(cluster, kind).get('m-1');
  await sim.settle(meter.ask({ type: 'add' }));
  expect(warnings).toEqual([]);
  expect((await sim.settle(meter.snapshot()))?.context.readings).toHaveLength(66_000);
});
