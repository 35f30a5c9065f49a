// Delays of orders that nobody asks, and that sleep until then. Each delay must come once, in
// order, and at its time.
import { exactly } from '../../harness/goals.mjs';
import { createOrder, pause } from './service.mjs';

const KEYS = Array.from({ length: 120 }, (_, index) => `r${index}`);
/**
 * The delays of an order end close together, so that a fault makes several overdue. The last one
 * begins first, and ends so late that no pause of a busy process changes the order.
 */
const GAPS_MS = [0, 100, 200, 2_000];
const FIRST_MS = 1_000;
/** However busy the machine is. A node that has forgotten a delay finds it after a minute. */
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

  /** Waits for all delays, and wakes no order before. `effects`: reads what has been noted. */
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

/** Of each delay once: after a crash its effect may run again. */
function latenessIn(effects, wanted) {
  const found = effects.filter(({ what }) => what === wanted).toReversed();
  return [...new Map(found.map(({ key, lateMs }) => [key, lateMs])).values()];
}
