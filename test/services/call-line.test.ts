/** The slices and the order of a node's line, with calls that advance a virtual clock. */
import { expect, test } from 'vitest';
import { CallLine } from '../../src/services/call-line.ts';
import { QueuedCall } from '../../src/services/call-queue.ts';
import { systemClock } from '../../src/system/clock.ts';

const [BATCH, GATEWAY, SHOP] = [{}, {}, {}];

function lineOfCalls() {
  const state = { now: 0, resume: [] as (() => void)[] };
  const clock = {
    ...systemClock,
    now: () => state.now,
    endOfPoll: (run: () => void) => void state.resume.push(run),
  };
  const line = new CallLine(clock, 1_000_000);
  const started: string[] = [];

  class Call extends QueuedCall {
    readonly readAt = state.now;
    readonly bytes = 0;
    readonly asks: object;
    readonly timeoutMs: number;
    readonly #work: () => void;

    constructor(asks: object, timeoutMs: number, work: () => void) {
      super();
      this.asks = asks;
      this.timeoutMs = timeoutMs;
      this.#work = work;
    }

    takeTurn(): void {
      this.queue?.remove(this);
      this.#work();
    }
  }

  /** Ends the pause after `pauseMs`, and returns the calls of the next slice. */
  const slice = (pauseMs = 0) => {
    state.now += pauseMs;
    state.resume.shift()?.();
    return started.splice(0).join('');
  };
  return {
    slice,
    /** Adds one call for each letter. */
    add(asks: object, letters: string, { workMs = 100, timeoutMs = 300_000 } = {}) {
      for (const letter of letters) {
        const work = () => {
          started.push(letter);
          state.now += workMs;
          if (letter === '!') line.letSettle();
        };
        line.add(new Call(asks, timeoutMs, work));
      }
    },
    rest: (slices = 100) => Array.from({ length: slices }, () => slice()).join(''),
  };
}

test('after a stall of the process, a slice lasts for 500 ms', () => {
  const { add, slice } = lineOfCalls();
  add(BATCH, 'abcdefghij');
  expect([slice(1_200), slice(), slice(10)]).toEqual(['abcde', 'f', 'gh']);
});

test('a call with a short timeout ends a long slice soon after it, so that its reply leaves', () => {
  const { add, slice } = lineOfCalls();
  add(BATCH, 'a');
  add(GATEWAY, 'X', { workMs: 50, timeoutMs: 1_000 });
  add(BATCH, 'bcd');
  expect(slice(100)).toBe('aXb');
});

test('the calls of several nodes start in the order of their arrival', () => {
  const { add, rest } = lineOfCalls();
  add(BATCH, 'abc');
  add(GATEWAY, 'X', { timeoutMs: 1_000 });
  add(SHOP, '1');
  add(BATCH, 'd');
  add(GATEWAY, 'Y', { timeoutMs: 1_000 });
  expect(rest()).toBe('abcX1dY');
});

test('a node overtakes the backlog of another after 70 % of the timeout of its oldest call', () => {
  const { add, rest } = lineOfCalls();
  add(BATCH, 'abcdefghij');
  add(GATEWAY, 'XY', { workMs: 1, timeoutMs: 1_000 });
  expect(rest()).toBe('abcdefgXYhij');
});

test('an urgent call never overtakes an earlier call of its own node', () => {
  const { add, rest } = lineOfCalls();
  add(BATCH, 'abcdefghij');
  add(BATCH, 'X', { timeoutMs: 1_000 });
  expect(rest()).toBe('abcdefghijX');
});

test('nodes with urgent calls get equal shares of the time, and not of the calls', () => {
  const { add, rest, slice } = lineOfCalls();
  add(BATCH, 'abc', { workMs: 90, timeoutMs: 10_000 });
  add(GATEWAY, 'UVWXYZ', { workMs: 30, timeoutMs: 10_000 });
  expect(slice(7_000) + rest()).toBe('aUVWbXYZc');
});

test('a node whose calls are always urgent does not starve an older call of a patient node', () => {
  const { add, rest, slice } = lineOfCalls();
  add(BATCH, 'abc', { timeoutMs: 10_000 });
  add(SHOP, '1');
  add(BATCH, 'defg', { timeoutMs: 10_000 });
  expect(slice(7_000) + rest()).toBe('abc1defg');
});

test('a node that becomes urgent gets no extra time for the turns that it has not taken', () => {
  const { add, rest, slice } = lineOfCalls();
  add(BATCH, 'abcdefgh', { timeoutMs: 10_000 });
  add(GATEWAY, 'XYZ', { timeoutMs: 10_500 });
  expect(slice(6_950) + rest()).toBe('abcdXeYfZgh');
});

test('the line does not wait for microtasks that a virtual clock never runs', () => {
  const { add, slice } = lineOfCalls();
  add(BATCH, '!!a', { workMs: 0 });
  expect([slice(), slice(), slice()]).toEqual(['!', '!', 'a']);
});
