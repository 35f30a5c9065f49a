import { expect, test } from 'vitest';
import { assign, createMachine } from 'xstate';
import { systemPorts } from '../../../src/api/config/cluster-ports.ts';
import type { Deliveries } from '../../../src/durable/entity/entity-host.ts';
import { EntityTable } from '../../../src/durable/entity/entity-table.ts';
import { WaitingRoom } from '../../../src/durable/entity/waiting-room.ts';
import { prepareMachine } from '../../../src/durable/executor/logic/prepare-machine.ts';
import type { Ownership } from '../../../src/durable/ownership/ownership.ts';
import { EnvelopeCodec } from '../../../src/durable/record/envelope.ts';
import { RecordCodec } from '../../../src/durable/record/record-codec.ts';
import { memoryStore } from '../../../src/durable/store/memory/memory-store.ts';
import { StoreError } from '../../../src/errors/stores.ts';
import type { NodeId } from '../../../src/membership/node-id.ts';

const SHARD = 7;
const NOWHERE: Deliveries = { deliver: async () => {}, settled: () => {}, stop: () => {} };
const NO_REFERENCES = { toParts: () => null, fromParts: () => null };

const machine = createMachine({
  context: { count: 0 },
  on: { add: { actions: assign({ count: ({ context }) => context.count + 1 }) } },
});

const kind = {
  ...{ name: 'orders', machine: prepareMachine(machine, 'orders'), version: 1, migrations: {} },
  ...{ input: (key: string) => ({ key }), idleMs: 60_000, forgetAfterMs: null },
  ...{ onceForMs: 60_000, handOverMs: 1_000, keepAwake: new Set<string>() },
};

const add = (id: string) => ({
  event: { type: 'add' },
  question: {
    id,
    from: 'a' as NodeId,
    timeoutMs: 1_000,
    print: null,
    until: Number.MAX_SAFE_INTEGER,
  },
  givenUpAt: Number.POSITIVE_INFINITY,
  acknowledged: [],
});

/** A node whose life ends while a request arrives, and whose next life gets the same shard. */
test('an entity is not made for a shard that is lost in the same turn', async () => {
  const { clock, random } = systemPorts();
  const store = await memoryStore().open('test', clock);
  const codec = new RecordCodec(NO_REFERENCES);
  const table = new EntityTable({
    ...{ store, clock, random, foreign: NO_REFERENCES, answers: codec },
    envelopes: new EnvelopeCodec(),
    waiting: new WaitingRoom(10, () => new StoreError('memory', 'overloaded', 'undone')),
    ...{ shardOf: () => SHARD, refTo: () => ({}), isEntity: () => false },
    ...{ deliveries: () => NOWHERE, halted: () => {}, resumed: () => {}, moved: () => {} },
    ...{ storeFailed: () => {}, storeRecovered: () => {} },
  });
  const owner = { life: 1, isMine: () => true, serve: () => {}, refused: () => {} };
  table.attach(owner as unknown as Ownership);
  table.serve(kind);
  const begin = async (life: number) => {
    await store.join(life, 'a', [{ kind: 'orders', version: 1 }], 10);
    await store.claim(life, [{ kind: 'orders', shard: SHARD, epoch: life - 1 }]);
  };
  await begin(1);
  table.gained('orders', SHARD, 1);

  const asked = table.ask('orders', 'o-17', add('first'));
  table.lost('orders', SHARD);
  expect(await asked).toEqual({ type: 'moved' });

  await store.end(1, null);
  await begin(2);
  owner.life = 2;
  table.gained('orders', SHARD, 2);
  expect(await table.ask('orders', 'o-17', add('second'))).toMatchObject({ type: 'answer' });
  table.stop();
});
