/** Injects the faults of a seed, and records in the diary which process each has affected. */
import type { SeededRandom } from '../../src/testing/clock/random.ts';
import type { Simulation } from '../../src/testing/index.ts';
import { drawPauseMs, pick } from '../slow-links.ts';
import type { Diary, Fault } from './diary.ts';
import { processOf } from './worker.ts';

export const WORKERS = ['w1', 'w2', 'w3'];

export class Faults {
  readonly #sim: Simulation;
  readonly #diary: Diary;
  readonly #random: SeededRandom;
  /** The nodes that have a fault now. A second one would restart a node that is already running. */
  readonly #busy = new Set<string>();
  readonly #losers = new Set<string>();

  constructor(sim: Simulation, diary: Diary, random: SeededRandom) {
    this.#sim = sim;
    this.#diary = diary;
    this.#random = random;
  }

  /** Resolves once the fault is over. A gentle one must not cause any repeat. */
  async inject(isGentle: boolean): Promise<void> {
    const gentle = [this.#stop, this.#stop, this.#loseReply];
    const harsh = [this.#kill, this.#kill, this.#freeze, this.#outage, this.#cutFromStore];
    const fault = pick(this.#random, isGentle ? gentle : [...gentle, ...harsh]);
    // The node of the latest call is likely to be in the middle of a turn.
    const [latest = 'w1'] = this.#diary.calls.at(-1)?.process.split('#') ?? [];
    const name = pick(this.#random, [latest, latest, latest, latest, ...WORKERS, 'p2']);
    if (this.#busy.has(name)) return;
    this.#busy.add(name);
    this.#diary.note(`${fault.name} ${name}`);
    await fault.call(this, name);
    this.#diary.note(`${fault.name} ${name} is over`);
    this.#busy.delete(name);
  }

  async #stop(name: string): Promise<void> {
    await this.#sim.node(name).cluster.stop();
    await this.#sleep(0);
    await this.#restart(name, true);
  }

  #kill(name: string): Promise<void> {
    return this.#during('crash', name, () =>
      this.#restart(name, pick(this.#random, [true, false])),
    );
  }

  async #restart(name: string, power: boolean): Promise<void> {
    this.#diary.exited(processOf(this.#sim.node(name)));
    this.#sim.kill(name, { power });
    await this.#sleep(pick(this.#random, [0, 300, 4_000]));
    this.#sim.start(name);
  }

  #freeze(name: string): Promise<void> {
    return this.#during('crash', name, async () => {
      this.#sim.freeze(name);
      await this.#sleep(pick(this.#random, [drawPauseMs(this.#random), 14_000]));
      this.#sim.thaw(name);
    });
  }

  #outage(): Promise<void> {
    return this.#during('crash', null, async () => {
      const downMs = pick(this.#random, [0, 800, 7_000]);
      this.#sim.store.restart({ downMs });
      await this.#sleep(downMs);
    });
  }

  #cutFromStore(name: string): Promise<void> {
    return this.#during('crash', name, async () => {
      this.#sim.store.cut(name);
      await this.#sleep(pick(this.#random, [500, 3_000, 12_000]));
      this.#sim.store.heal(name);
    });
  }

  /** The node's next write is stored, and gets no reply. */
  async #loseReply(name: string): Promise<void> {
    this.#losers.add(name);
  }

  /** Called before each write of an entity. */
  beforeWrite(name: string): void {
    if (!this.#losers.delete(name)) return;
    this.#diary.note(`${name} loses a reply`);
    this.#sim.store.loseReply(name);
    void this.#during('loss', name, () => this.#sleep(0));
  }

  async #during(type: Fault['type'], name: string | null, act: () => Promise<void>) {
    const process = name && processOf(this.#sim.node(name));
    const fault = { type, process, at: this.#diary.now(), until: Infinity };
    this.#diary.faults.push(fault);
    await act();
    fault.until = this.#diary.now();
  }

  #sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.#sim.clock.setTimeout(resolve, ms));
  }
}
