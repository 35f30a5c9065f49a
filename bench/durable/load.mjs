// The load of every compared program. Each caller sends events to a key of its own, one after
// another, and waits for each answer: the sum in the stored state.
const CENTS = 5;

/** One late answer must not end the whole run. */
export const PATIENCE = { timeoutMs: 60_000 };

/** `pay` adds to the sum of a key, and resolves with the new sum once it is stored. */
export class Load {
  #pay;
  #sums = new Map();

  constructor(pay) {
    this.#pay = pay;
  }

  async run(callers, ms, keys = 'o') {
    const waits = [];
    const usedBefore = process.cpuUsage();
    const from = performance.now();
    await Promise.all(
      Array.from({ length: callers }, (_, caller) =>
        this.#call(`${keys}${caller}`, from + ms, waits),
      ),
    );
    const seconds = (performance.now() - from) / 1_000;
    const { user, system } = process.cpuUsage(usedBefore);
    waits.sort((a, b) => a - b);
    return {
      count: waits.length,
      perSecond: waits.length / seconds,
      p50Ms: waits[Math.floor(waits.length / 2)],
      longestMs: waits.at(-1),
      cpuUs: (user + system) / waits.length,
    };
  }

  async #call(key, until, waits) {
    for (let askedAt = performance.now(); askedAt < until;) {
      const sum = (this.#sums.get(key) ?? 0) + CENTS;
      const answer = await this.#pay(key, CENTS);
      if (answer !== sum) throw new Error(`${key}: the answer is ${answer}, not ${sum}`);
      this.#sums.set(key, sum);
      const now = performance.now();
      waits.push(now - askedAt);
      askedAt = now;
    }
  }
}
