// Tests the delays of orders that get no other events, and so sleep until the delays are due. Each
// delay must fire once, in order, and on time.
import { exactly } from '../../harness/goals.mjs';
import { createOrder, pause } from './service.mjs';

const KEYS = Array.from({ length: 120 }, (_, index) => `r${index}`);
/**
 * The delays of an order are due close together, so that a fault makes several overdue. The last
 * one is started first, and is due so late that no pause of a busy process changes the order.
 */
const GAPS_MS = [0, 100, 200, 2_000];
const FIRST_MS = 1_000;
/**
 * How late a delay may fire, even on a busy machine. A node that has missed a delay would find it
 * only after a minute.
 */
export const LATEST_MS = 30_000;

export class Reminders {
  #orders;
  #planned;

  /** `forMs`: the time over which the delays end. */
  constructor(orders, forMs) {
    this.#orders = orders;
    const firstAt = Date.now() + FIRST_MS;
    this.#planned = KEYS.map((key, index) => {
      const at = firstAt + Math.round((index * forMs) / KEYS.length);
      return { key, moments: GAPS_MS.map((gapMs) => at + gapMs) };
    });
  }

  async plan() {
    await Promise.all(
      this.#planned.map(async ({ key, moments }) => {
        const inTurn = [...moments.slice(-1), ...moments.slice(0, -1)];
        const order = await createOrder(this.#orders, key);
        await order.ask({ type: 'plan', moments: inTurn });
      }),
    );
  }

  /**
   * Waits for all delays, without waking any order before that. `effects` returns the effects that
   * have been logged.
   */
  async finish(effects) {
    const moments = this.#planned.flatMap((each) => each.moments);
    const until = Math.max(...moments) + LATEST_MS;
    const missing = () => moments.length - latenessIn(effects(), 'remind').length;
    while (missing() > 0 && Date.now() < until) await pause(100);
    const late = missing();
    const wrong = [];
    for (const planned of this.#planned) {
      const { context } = await this.#orders.get(planned.key).snapshot({ timeoutMs: LATEST_MS });
      const [came, wanted] = [context.moments, planned.moments].map(String);
      if (came !== wanted) wrong.push(`${planned.key}: ${came} instead of ${wanted}`);
    }
    const lateness = [...latenessIn(effects(), 'remind'), ...latenessIn(effects(), 'wait')];
    return {
      rows: [
        exactly('delays that did not come by themselves', 0, late),
        exactly('delays lost, doubled or out of order', 0, wrong.length),
        exactly('delays that ended early', 0, lateness.filter((ms) => ms < 0).length),
      ],
      notes: [`${lateness.length} delays.`, ...wrong.slice(0, 5)],
      latestMs: Math.max(...lateness),
    };
  }
}

/**
 * The lateness of each delay. Only its first log entry counts, because its effect may run again
 * after a crash.
 */
function latenessIn(effects, wanted) {
  const found = effects.filter(({ what }) => what === wanted).toReversed();
  return [...new Map(found.map(({ key, lateMs }) => [key, lateMs])).values()];
}
