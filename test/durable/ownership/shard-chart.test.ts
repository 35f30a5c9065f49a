import { expect, it } from 'vitest';
import {
  moveShard,
  type ShardEvent,
  type ShardState,
  shardMachine,
} from '../../../src/durable/ownership/shard-chart.ts';
import { eventTable } from '../../machines/event-table.ts';

const moves = eventTable(`
               remote    claiming  owned      preparing  handing
  claim        claiming  .         .          .          .
  mine         owned     owned     .          .          .
  elsewhere    .         remote    remote     remote     remote
  surplus      .         .         preparing  .          .
  ready        .         .         .          handing    .
  keep         .         .         .          owned      owned
`);

/** The notification that the host gets, for each pair of states. */
const EFFECTS: Record<string, readonly string[]> = {
  'remote owned': ['gain'],
  'claiming owned': ['gain'],
  'owned remote': ['lose'],
  'preparing remote': ['lose'],
  'handing remote': ['lose'],
  'preparing owned': ['retain'],
  'handing owned': ['retain'],
};

it.each(moves)(
  'the state machine of a shard, in the state $from, responds to $event by going to $to (null means that it stays)',
  ({ from, event, to }) => {
    const expected = { state: to ?? from, effects: EFFECTS[`${from} ${to}`] ?? [] };
    expect(moveShard(from as ShardState, event as ShardEvent)).toEqual(expected);
  },
);

it('the state machine of a shard has only these five states, and no context', () => {
  expect(Object.keys(shardMachine.states)).toEqual([
    'remote',
    'claiming',
    'owned',
    'preparing',
    'handing',
  ]);
  expect(shardMachine.resolveState({ value: 'remote' }).context).toEqual({});
});
