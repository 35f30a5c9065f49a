import { expect, test } from 'vitest';
import { Alarms } from '../../../src/durable/scheduler/alarms.ts';
import { DuePoll } from '../../../src/durable/scheduler/due-poll.ts';
import type { DueEntity, ShardName } from '../../../src/durable/store/entity-store.ts';
import { TestClock } from '../../../src/testing/clock/clock.ts';

const KIND = 'orders';
const turn = () => new Promise<void>((resolve) => void setImmediate(resolve));

/** Alarms on a store in which the given entities are due. */
function begin(dueIn: readonly DueEntity[] = []) {
  const clock = new TestClock();
  const looks: (readonly number[])[] = [];
  const woken: string[] = [];
  let isAway = false;
  const due = async (shards: readonly ShardName[]) => {
    looks.push(shards.map(({ shard }) => shard));
    if (isAway) throw new Error('away');
    return dueIn.filter(({ shard }) => shards.some((each) => each.shard === shard));
  };
  const alarms = new Alarms({ due }, clock, {
    add: (key) => woken.push(key) > 0,
    room: async () => {},
  });
  const advance = async (ms: number) => {
    clock.advance(ms);
    await turn();
  };
  new DuePoll({ due }, clock, new Map([[KIND, { alarms }]]));
  return {
    ...{ alarms, looks, woken, advance },
    fail: (isNow: boolean) => {
      isAway = isNow;
    },
  };
}

test('new shards are searched for due entities immediately and together, and known shards once a minute', async () => {
  const { alarms, looks, advance } = begin();
  alarms.add(KIND, 1);
  alarms.add(KIND, 2);
  await advance(0);
  alarms.add(KIND, 3);
  await advance(59_000);
  expect(looks).toEqual([[1, 2], [3]]);
  alarms.remove(KIND, 2);
  await advance(1_000);
  expect(looks).toEqual([[1, 2], [3], [1, 3]]);
});

test('a failed search for due entities is repeated within 200 ms, and then wakes them', async () => {
  const { alarms, woken, advance, fail } = begin([
    { kind: KIND, key: 'late', shard: 1, due: 0, isUnreadable: false },
  ]);
  fail(true);
  alarms.add(KIND, 1);
  await advance(0);
  fail(false);
  await advance(200);
  await advance(0);
  expect(woken).toEqual(['late']);
});
