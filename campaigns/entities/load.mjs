// Callers of orders, each of which must get every answer, and the check of all orders at the end.
import { timeNow } from '../../harness/fleet.mjs';
import { exactly } from '../../harness/goals.mjs';
import { CUSTOMERS, logOf } from './machines.mjs';
import { createOrder, pause } from './service.mjs';

const ORDERS = 24;
/**
 * The number of orders that also run rounds, each with a promise, a delay, a child and a message.
 */
const ROUNDERS = 12;
const TICK_MS = 2;
/** The interval at which new orders are created, so that faults also hit creations. */
const CREATE_GAP_MS = 100;
/** Events that must fail alone among good ones, and the reasons of their errors. */
const BAD_EVENTS = { bad: 'threw', unstorable: 'not_storable', unknown: 'no_transition' };
const PATIENCE = { timeoutMs: 30_000 };
const ROUND_LIMIT_MS = 40_000;

export class Load {
  #orders;
  #customers;
  #badShare;
  #isOver = false;
  #sent = new Map();
  #rounds = new Map();
  #created = [];
  #acknowledged = 0;
  #failed = [];
  #badEvents = 0;
  #problems = [];
  #waits = [];
  #open = new Set();
  #work;

  /**
   * Creates the orders, and starts their callers. `perSecond` is the total rate of events; with
   * null, each caller waits for its answers. `badShare` is the fraction of the groups of events
   * that contain an event which must fail.
   */
  static async start(orders, customers, { count = ORDERS, ...options } = {}) {
    const keys = Array.from({ length: count }, (_, index) => `o${index}`);
    await Promise.all(keys.map((key) => createOrder(orders, key)));
    return new Load(orders, customers, keys, options);
  }

  constructor(orders, customers, keys, { perSecond = null, badShare = 0.5 }) {
    this.#orders = orders;
    this.#customers = customers;
    this.#badShare = badShare;
    this.#work = [
      ...(perSecond === null
        ? keys.map((key) => this.#add(key))
        : [this.#addSteadily(keys, perSecond)]),
      ...keys.slice(0, ROUNDERS).map((key) => this.#takeRounds(key)),
      this.#createSteadily(),
    ];
  }

  /**
   * Returns the latency percentile `share` (0 to 1) of the asks. `isMeant` selects asks, and is
   * called with the times of an ask and of its answer.
   */
  waitOf(share, isMeant = () => true) {
    const meant = this.#waits.filter(({ at, ms }) => isMeant(at - ms, at));
    const waits = meant.map(({ ms }) => ms).sort((a, b) => a - b);
    return waits[Math.ceil(waits.length * share) - 1] ?? 0;
  }

  /**
   * The longest latency among the asks that were answered after `from`, or that are still waiting.
   */
  longestWait(from) {
    const waits = this.#waits.filter(({ at }) => at > from).map(({ ms }) => ms);
    const open = [...this.#open].map((askedAt) => timeNow() - askedAt);
    return Math.max(0, ...waits, ...open);
  }

  async finish() {
    this.#isOver = true;
    await Promise.all(this.#work);
    const bought = new Map();
    for (const [key, sent] of this.#sent) {
      const { context } = await this.#orders.get(key).snapshot(PATIENCE);
      const { count } = context;
      const log = logOf(context);
      const isWhole = log.every((number, at) => at === 0 || number === log[at - 1] + 1);
      if (count !== sent || !isWhole) this.#problems.push(`${key}: ${count} of ${sent}, ${log}`);
      bought.set(key, context.rounds);
    }
    for (const key of this.#created) {
      const state = await this.#orders.get(key).snapshot(PATIENCE);
      if (state?.context.key !== key) this.#problems.push(`${key} was created, and is missing`);
    }
    await this.#checkCustomers(bought);
    return {
      acknowledged: this.#acknowledged,
      failed: this.#failed,
      problems: this.#problems,
      /** For `report`. */
      rows: [
        exactly('asks that failed', 0, this.#failed.length),
        exactly('events lost, doubled or out of order', 0, this.#problems.length),
      ],
      /**
       * The number of bad events that failed with the expected reason, without affecting the good
       * events of their group.
       */
      badEvents: this.#badEvents,
      notes: [...this.#problems.slice(0, 10), ...this.#failed.slice(0, 5)],
      /** The number of events sent to each order. */
      counts: this.#sent,
    };
  }

  async #createSteadily() {
    for (let number = 0; !this.#isOver; number += 1) {
      const key = `n${number}`;
      try {
        await createOrder(this.#orders, key);
        this.#created.push(key);
      } catch (error) {
        this.#failed.push(`${key}: create: ${error}`);
      }
      await pause(CREATE_GAP_MS);
    }
  }

  async #add(key) {
    while (!this.#isOver) {
      // The events of a group share a write.
      await Promise.all(Math.random() < 0.3 ? this.#addGroup(key) : [this.#addOne(key)]);
      await new Promise((resolve) => setTimeout(resolve, Math.random() * 100));
    }
  }

  #addGroup(key) {
    const types = Object.keys(BAD_EVENTS);
    const bad = types[Math.floor(Math.random() * types.length)];
    return [
      this.#addOne(key),
      ...(Math.random() < this.#badShare ? [this.#addBad(key, bad)] : []),
      ...[this.#addOne(key), this.#addOne(key)],
    ];
  }

  /**
   * Sends events at a fixed rate. A late answer delays no other event, and each latency counts from
   * the planned time of its event.
   */
  async #addSteadily(keys, perSecond) {
    const startedAt = timeNow();
    const answers = [];
    while (!this.#isOver) {
      for (;;) {
        const at = startedAt + (answers.length * 1_000) / perSecond;
        if (at > timeNow()) break;
        answers.push(this.#addOne(keys[answers.length % keys.length], at));
      }
      await new Promise((resolve) => setTimeout(resolve, TICK_MS));
    }
    await Promise.all(answers);
  }

  async #addOne(key, askedAt = timeNow()) {
    const number = (this.#sent.get(key) ?? 0) + 1;
    this.#sent.set(key, number);
    this.#open.add(askedAt);
    try {
      const answer = await this.#orders.get(key).ask({ type: 'add', number }, PATIENCE);
      if (answer !== number) this.#problems.push(`${key}: ${number} was answered by ${answer}`);
      this.#acknowledged += 1;
    } catch (error) {
      this.#failed.push(`${key}: ${error}`);
    }
    this.#open.delete(askedAt);
    this.#waits.push({ at: timeNow(), ms: timeNow() - askedAt });
  }

  async #addBad(key, type) {
    const told = await this.#orders
      .get(key)
      .ask({ type }, PATIENCE)
      .catch((error) => error.reason ?? String(error));
    if (told === BAD_EVENTS[type]) this.#badEvents += 1;
    else this.#problems.push(`${key}: ${type} was answered by ${told}`);
  }

  async #takeRounds(key) {
    while (!this.#isOver) {
      const round = (this.#rounds.get(key) ?? 0) + 1;
      this.#rounds.set(key, round);
      const order = this.#orders.get(key);
      try {
        await order.ask({ type: 'go' }, { ...PATIENCE, once: `round ${round}` });
      } catch (error) {
        this.#failed.push(`${key}: round ${round}: ${error}`);
        return;
      }
      const until = timeNow() + ROUND_LIMIT_MS;
      for (;;) {
        const { value, context } = await order.snapshot(PATIENCE);
        if (context.rounds >= round) break;
        if (timeNow() > until) {
          this.#problems.push(`${key}: round ${round} hangs in ${JSON.stringify(value)}`);
          return;
        }
        await new Promise((resolve) => setTimeout(resolve, 200));
      }
    }
  }

  /**
   * Checks that the customers have received every message of the orders. It retries, because
   * messages may still be in transit.
   */
  async #checkCustomers(bought) {
    const wanted = [...bought.values()].reduce((sum, rounds) => sum + rounds, 0);
    for (let attempt = 0; ; attempt += 1) {
      const states = await Promise.all(
        Array.from({ length: CUSTOMERS }, (_, index) =>
          this.#customers.get(`c${index}`).snapshot(PATIENCE),
        ),
      );
      const contexts = states.flatMap((state) => (state ? [state.context] : []));
      const total = contexts.reduce((sum, context) => sum + context.total, 0);
      if (total !== wanted && attempt < 50) {
        await new Promise((resolve) => setTimeout(resolve, 100));
        continue;
      }
      if (total !== wanted) this.#problems.push(`${total} messages arrived, ${wanted} were sent`);
      this.#problems.push(...contexts.flatMap((context) => context.wrong));
      return;
    }
  }
}
