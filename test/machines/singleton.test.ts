import { expect, test } from 'vitest';
import { createActor, fromCallback, SimulatedClock } from 'xstate';
import { type SingletonEvent, singletonMachine } from '../../src/machines/singleton.ts';
import { eventTable, leafOf } from './event-table.ts';

const FREE = { candidates: 2, holder: null, isSeeking: false, isOutranked: false };
const seeing = (change: object): SingletonEvent => ({
  type: 'view.changed',
  view: { ...FREE, ...change },
});
const EVENTS: Record<string, SingletonEvent> = {
  free: seeing({}),
  taken: seeing({ holder: 'b' }),
  few: seeing({ candidates: 1 }),
  alone: seeing({ isSeeking: true }),
  won: { type: 'vote.won' },
  lost: { type: 'vote.lost', objection: 'b has it' },
  started: { type: 'actor.started' },
  ended: { type: 'actor.ended' },
  closed: { type: 'actor.closed' },
  unnamed: { type: 'name.lost' },
  leave: { type: 'leave' },
};
const PATHS: Record<string, string> = {
  backoff: 'free',
  standby: 'taken',
  noQuorum: 'few',
  seeking: 'alone',
  voting: 'time',
  starting: 'time won',
  running: 'time won started',
  ending: 'time won ended',
  restarting: 'time won ended closed',
  resigning: 'time won started unnamed',
};
const MOVES = eventTable(`
          backoff  standby  noQuorum seeking  voting   starting  running   ending     restarting resigning
  free    .        backoff  backoff  backoff  .        .         .         .          .          .
  taken   standby  .        standby  standby  .        .         .         .          .          .
  few     noQuorum noQuorum .        noQuorum noQuorum resigning resigning .          noQuorum   .
  alone   seeking  seeking  seeking  .        .        .         .         .          .          .
  won     .        .        .        .        starting .         .         .          .          .
  lost    .        .        .        .        backoff  .         .         .          .          .
  started .        .        .        .        .        running   .         .          .          .
  ended   .        .        .        .        .        ending    ending    .          .          .
  closed  .        .        .        .        .        .         .         restarting .          backoff
  unnamed .        .        .        .        .        .         resigning .          .          .
  leave   left     left     left     left     left     resigning resigning .          left       .
  time    voting   .        .        .        .        ending    .         .          voting     .
`);

test.each(MOVES)(
  'the singleton statechart in $from, on $event, goes to $to (null: stays in its state)',
  ({ from, event, to }) => {
    const clock = new SimulatedClock();
    const actors = { vote: fromCallback(() => {}), close: fromCallback(() => {}) };
    const chart = createActor(singletonMachine.provide({ actors }), {
      clock,
      input: { ...FREE, minNodes: 2 },
    }).start();
    for (const name of `${PATHS[from]} ${event}`.split(' ')) {
      const known = EVENTS[name];
      if (known) chart.send(known);
      else clock.increment(30_000);
    }
    expect(leafOf(chart.getSnapshot().value)).toBe(to ?? from);
  },
);
