import { expect, test } from 'vitest';
import { createActor, createMachine } from 'xstate';
import { Delays } from '../../../src/durable/executor/delays.ts';
import { TestClock } from '../../../src/testing/clock/clock.ts';

/** The clock of a process that the system suspends for 5 ms after its first reading. */
class PausingClock extends TestClock {
  #pausedMs = 0;

  override now() {
    return this.#read(super.now());
  }

  override wallNow() {
    return this.#read(super.wallNow());
  }

  #read(timeMs: number) {
    const readMs = timeMs + this.#pausedMs;
    this.#pausedMs = 5;
    return readMs;
  }
}

test('a restored delay does not fire early if the process pauses while it reads its clocks', async () => {
  const due = new TestClock().wallNow() + 100;
  const clock = new PausingClock();
  const actor = createActor(createMachine({}));
  const lateness: number[] = [];
  const delays = new Delays(clock, () => lateness.push(clock.wallNow() - due));

  delays.restore([{ id: 'remind', from: actor, to: actor, event: { type: 'remind' }, due }]);
  await clock.advance(200);

  expect(lateness).toEqual([5]);
});
