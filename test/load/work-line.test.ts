/** The slices of a line, with work that advances a virtual clock. */
import { expect, test } from 'vitest';
import { LANE, type Lane } from '../../src/load/lanes.ts';
import { WorkLine } from '../../src/load/work-line.ts';
import { systemClock } from '../../src/system/clock.ts';

function virtualLine() {
  const state = { now: 0, planned: [] as (() => void)[], pauses: [] as (number | 'polls')[] };
  const line = new WorkLine({
    ...systemClock,
    now: () => state.now,
    endOfPoll: (run) => void state.planned.push(run),
    setTimeout(run, delayMs) {
      state.pauses.push(delayMs);
      state.planned.push(run);
      return null;
    },
    afterPoll(run) {
      state.pauses.push('polls');
      run();
    },
  });
  let started = '';
  return {
    line,
    state,
    /** Starts one piece of work for each letter, or lets it wait. */
    offer(lane: Lane, letters: string, ms: number) {
      for (const letter of letters) {
        const run = () => {
          started += letter;
          state.now += ms;
        };
        if (line.admits(lane)) run();
        else line.add(lane, run);
      }
    },
    /** Lets the event loop poll, and returns the work that has started since the last call. */
    poll() {
      for (const run of state.planned.splice(0)) run();
      const result = started;
      started = '';
      return result;
    },
  };
}

test('work starts at once for 250 ms, and the rest follows in slices of that length', () => {
  const { line, offer, poll } = virtualLine();
  offer(LANE.messages, 'abcdefgh', 100);
  expect(line.hasMessages).toBe(true);
  expect([poll(), poll(), poll()]).toEqual(['abcdef', 'gh', '']);
});

test('work that arrives after a poll starts at once, however long earlier work has taken', () => {
  const { line, offer, poll } = virtualLine();
  offer(LANE.messages, 'a', 10_000);
  poll();
  expect(line.admits(LANE.messages)).toBe(true);
});

test('lanes with work share each slice equally', () => {
  const { offer, poll } = virtualLine();
  offer(LANE.effects, '-', 250);
  offer(LANE.effects, 'eeeeeeeeee', 25);
  offer(LANE.asks, 'aaaaaaaaaa', 25);
  expect([poll(), poll()]).toEqual(['-aaaaaeeeee', 'aaaaaeeeee']);
});

test('a lane gets the time that an earlier lane has left unused', () => {
  const { offer, poll } = virtualLine();
  offer(LANE.effects, '-', 250);
  offer(LANE.messages, 'm', 25);
  offer(LANE.asks, 'aaaaaaaaaaaa', 25);
  expect([poll(), poll()]).toEqual(['-maaaaaaaaa', 'aaa']);
});

test('a lane keeps its share after an earlier lane has overrun the slice', () => {
  const { offer, poll } = virtualLine();
  offer(LANE.effects, '-', 250);
  offer(LANE.messages, 'm', 1_000);
  offer(LANE.asks, 'aaaaaaa', 25);
  expect([poll(), poll()]).toEqual(['-maaaaa', 'aa']);
});

test('after a long pause a slice lasts 500 ms, so that other work cannot starve the line', () => {
  const { offer, poll, state } = virtualLine();
  offer(LANE.messages, '-', 250);
  offer(LANE.messages, 'abcdefgh', 100);
  state.now += 1_000;
  expect(poll()).toBe('-abcde');
});

test('a line whose last work has used up its slice comes to rest after one pause', () => {
  const { offer, poll, state } = virtualLine();
  offer(LANE.messages, 'ab', 300);
  expect([poll(), poll()]).toEqual(['ab', '']);
  expect(state.planned).toEqual([]);
});

test('work that throws does not hold up the work behind it', () => {
  const { line, offer, poll } = virtualLine();
  line.add(LANE.messages, () => {
    throw new Error('a bug');
  });
  offer(LANE.messages, 'a', 1);
  expect(poll).toThrow('a bug');
  expect(poll()).toBe('a');
});

test('at most seven slow messages exceed a slice, and only behind a quick one of their record', () => {
  const { line, state } = virtualLine();
  const admitted = () => {
    let count = 0;
    for (; line.admitsMessage(); count += 1) state.now += 1_000;
    return count;
  };
  expect(admitted()).toBe(8);
  const other = virtualLine();
  other.line.admitsMessage();
  other.state.now += 1_000;
  other.line.beginRecord();
  expect(other.line.admitsMessage()).toBe(false);
});

test('the pause after a full slice lasts a fiftieth of it, and then lets the event loop poll', () => {
  const { offer, poll, state } = virtualLine();
  offer(LANE.effects, '-', 250);
  offer(LANE.effects, 'abcdefg', 50);
  expect([poll(), poll()]).toEqual(['-abcde', 'fg']);
  expect(state.pauses).toEqual([5, 'polls']);
});
