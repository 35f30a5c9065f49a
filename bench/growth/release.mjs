// Compares the CPU time of an idle node with that of the last release. Both clusters run at the
// same time, so a busy moment of the host affects both.
import { setTimeout as wait } from 'node:timers/promises';
import { LAST_RELEASE } from '../../harness/release.mjs';
import { releaseDist } from '../support/release.mjs';
import { chartmesh } from './chartmesh.mjs';
import { PORT } from './layout.mjs';
import { Trial } from './trial.mjs';
import { costOf } from './usage.mjs';

const ROUNDS = 5;

export class IdleComparison {
  #systems;
  #trials;
  #idleMs;

  constructor(systems, idleMs) {
    this.#systems = systems;
    this.#trials = systems.map((system) => new Trial(system, idleMs));
    this.#idleMs = idleMs;
  }

  static async start(processes, largestSize, idleMs) {
    const today = await chartmesh(processes, largestSize);
    const released = await chartmesh(processes, largestSize, releaseDist(), PORT + 1);
    return new IdleComparison([today, released], idleMs);
  }

  get falseDowns() {
    return this.#trials[0].falseDowns;
  }

  async form(size) {
    await Promise.all(this.#trials.map((trial) => trial.form(size)));
    return {};
  }

  async idle(size) {
    const percentOf = async (system) => {
      const { ms, cpuMs } = await costOf(system, () => wait(this.#idleMs));
      return (100 * cpuMs) / ms / size;
    };
    const round = () => Promise.all(this.#systems.map(percentOf));
    // The first round is not counted, because new nodes still check their advertised addresses.
    await round();
    const rounds = [];
    while (rounds.length < ROUNDS) rounds.push(await round());
    await Promise.all(this.#trials.map((trial) => trial.untilAllCount(size)));
    const ratios = rounds.map(([today, released]) => today / released);
    return {
      'idle node: % of a core': median(rounds.map(([today]) => today)),
      [`idle node of ${LAST_RELEASE}: % of a core`]: median(rounds.map(([, released]) => released)),
      'ratio: median': median(ratios),
      'ratio: lowest': Math.min(...ratios),
      'ratio: highest': Math.max(...ratios),
    };
  }

  end() {
    return Promise.all(this.#systems.map((system) => system.end()));
  }
}

function median(numbers) {
  return numbers.toSorted((a, b) => a - b)[Math.floor(numbers.length / 2)];
}
