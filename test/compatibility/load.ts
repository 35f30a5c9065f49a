/** Makes nodes send asks continuously, and checks how the entities have processed them. */
import { expect } from 'vitest';
import type { Asked } from './kinds.mjs';
import type { Member } from './member.ts';
import { ask, snapshot } from './mixed-cluster.ts';

/**
 * After this many asks, a lane (a loop of asks) has sent each variant of ask to each of its
 * tellers.
 */
const ROUND = 12;

export class Load {
  readonly #asked: Asked[] = [];
  readonly #running = new Set<Member>();

  /**
   * Starts one lane for each letter of `lanes`. A lane that has run before continues with the same
   * entities and the next event number.
   */
  async start(member: Member, lanes: string): Promise<void> {
    const firsts = [...lanes].map((lane) => {
      const before = this.#asked.filter(({ teller }) => teller.startsWith(lane));
      return [lane, before.length] as const;
    });
    await member.run(({ kinds }, given) => kinds.startLoad(given), Object.fromEntries(firsts));
    this.#running.add(member);
  }

  /** Waits for the asks in flight, and expects the right answer to each ask of this node. */
  async stop(member: Member): Promise<readonly Asked[]> {
    this.#running.delete(member);
    const asked = await member.run(({ kinds }) => kinds.stopLoad());
    this.#asked.push(...asked);
    expect(asked.filter(({ event, answer }) => event.n !== answer.n)).toEqual([]);
    return asked;
  }

  async stopAll(): Promise<readonly Asked[]> {
    return (await Promise.all([...this.#running].map((member) => this.stop(member)))).flat();
  }

  /** Resolves when every lane has made a further round, and at least this time has passed. */
  async round(atLeastMs = 0): Promise<void> {
    const earliest = performance.now() + atLeastMs;
    const waits = [...this.#running].map(async (member) => {
      const progress = () => member.run(({ kinds }) => kinds.progress());
      const goal = (await progress()).count + ROUND;
      const isOver = async () => {
        const { count, failed } = await progress();
        return failed.length > 0 || (count >= goal && performance.now() >= earliest);
      };
      await expect.poll(isOver, { interval: 200 }).toBe(true);
      expect((await progress()).failed).toEqual([]);
    });
    await Promise.all(waits);
  }

  /**
   * Expects each event to have run once and in order, at its teller and at its ledger. Returns the
   * builds that have run each entity.
   */
  async judge(member: Member): Promise<ReadonlySet<string>> {
    await this.stopAll();
    const repeated = this.#asked.filter(({ once }) => once !== undefined);
    const answers = repeated.map(({ teller, event, once }) =>
      ask(member, 'tellers', teller, event, once),
    );
    expect(await Promise.all(answers)).toEqual(repeated.map(({ answer }) => answer));

    const ledgers = new Map<string, Record<string, number[]>>();
    for (const { teller, event } of this.#asked) {
      const got = ledgers.get(event.to) ?? {};
      ledgers.set(event.to, { ...got, [teller]: [...(got[teller] ?? []), event.n] });
    }
    const builds = new Set<string>();
    for (const [ledger, got] of ledgers) {
      const contextOf = async () => (await snapshot(member, 'ledgers', ledger))?.context;
      // The last messages may still be in flight.
      await expect.poll(async () => (await contextOf())?.got).toEqual(got);
      builds.add((await contextOf()).builds.join(' '));
      for (const [teller, numbers] of Object.entries(got)) {
        const context = (await snapshot(member, 'tellers', teller))?.context;
        expect(context.sent).toEqual(numbers);
        builds.add(context.builds.join(' '));
      }
    }
    return builds;
  }
}
