import { describe, expect, it } from 'vitest';
import { createActor, initialTransition, transition } from 'xstate';
import { type LeaseEvent, leaseMachine } from '../../../src/durable/ownership/lease-chart.ts';
import { TestClock } from '../../../src/testing/clock/clock.ts';
import { eventTable, leafOf } from '../../machines/event-table.ts';

const joined: LeaseEvent = { type: 'joined', life: 7 };
const leave: LeaseEvent = { type: 'leave', limitMs: 1_000 };

const EVENTS: Record<string, LeaseEvent> = {
  joined,
  ended: { type: 'ended' },
  leave,
  emptied: { type: 'emptied' },
  over: { type: 'over' },
};

const GIVEN: Record<string, readonly LeaseEvent[]> = {
  joining: [],
  serving: [joined],
  handing: [joined, leave],
  ending: [joined, leave, { type: 'emptied' }],
};

function reach(events: readonly LeaseEvent[]) {
  let [snapshot, actions] = initialTransition(leaseMachine);
  for (const event of events) [snapshot, actions] = transition(leaseMachine, snapshot, event);
  const names = actions.map(({ type }) => type).filter((name) => !name.startsWith('xstate.'));
  return { snapshot, names };
}

describe('the lease state of a node', () => {
  const moves = eventTable(`
              joining  serving  handing  ending
    joined    serving  .        .        .
    ended     .        joining  left     left
    leave     left     handing  .        .
    emptied   .        .        ending   .
    over      .        .        .        left
  `);

  it.each(moves)('in $from, $event leads to $to', ({ from, event, to }) => {
    const given = GIVEN[from] ?? [];
    const sent = EVENTS[event];
    if (!sent) throw new Error(`no such event: ${event}`);
    expect(leafOf(reach(given).snapshot.value)).toBe(from);
    const { snapshot, names } = reach([...given, sent]);
    expect(leafOf(snapshot.value)).toBe(to ?? from);
    if (to === null) expect(names).toEqual([]);
  });

  it.each([
    ['starts', [], ['takeLife'], null],
    ['has joined', [joined], ['serve'], 7],
    ['was ended by others', [joined, { type: 'ended' }], ['drop', 'takeLife'], null],
    ['leaves', [joined, leave], ['handOver'], 7],
    ['has no shard left', [joined, leave, { type: 'emptied' }], ['drop', 'endLife'], 7],
    ['is ended while it leaves', [joined, leave, { type: 'ended' }], ['drop', 'rest'], null],
  ] as const)('runs the expected actions when the node %s', (_, events, names, life) => {
    const reached = reach(events);
    expect(reached.names).toEqual(names);
    expect(reached.snapshot.context.life).toBe(life);
  });

  it('ends within the time limit of `leave`, even if the hand-over and the store never finish', () => {
    const clock = new TestClock();
    const done: string[] = [];
    const note = (name: string) => () => done.push(`${clock.now()} ${name}`);
    const machine = leaseMachine.provide({
      actions: {
        takeLife: note('takeLife'),
        serve: note('serve'),
        handOver: note('handOver'),
        drop: note('drop'),
        endLife: note('endLife'),
        rest: note('rest'),
      },
    });
    const actor = createActor(machine, { clock }).start();
    actor.send(joined);
    actor.send(leave);
    clock.advance(2_000);
    expect(done).toEqual([
      '0 takeLife',
      '0 serve',
      '0 handOver',
      '800 drop',
      '800 endLife',
      '1000 rest',
    ]);
    expect(actor.getSnapshot().status).toBe('done');
  });

  it('throws an error that names the missing action if no actions are provided', () => {
    const errors: unknown[] = [];
    const actor = createActor(leaseMachine);
    actor.subscribe({ error: (error) => errors.push(error) });
    actor.start();
    expect(errors.map(String)).toEqual([
      'Error: no takeLife action was provided for the lease chart',
    ]);
  });
});
