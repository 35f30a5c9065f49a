/**
 * Faults that only freeze processes. They are timed to test whether a node declares a silent peer
 * dead too early. T is the heartbeat timeout.
 */
import type { SeededRandom } from '../../src/testing/clock/random.ts';
import { shuffled } from './draw.ts';
import { type Malice, some, type Target } from './nemesis.ts';
import type { Fault, Step } from './step.ts';

/** A node freezes repeatedly. Soon after, another one is silent for longer than T. */
const weary: Malice = (random, target, atMs): Fault => {
  const [node = 0, silent = 1] = some(random, target, 2);
  const { intervalMs, silenceLimitMs } = target;
  const steps: Step[] = [];
  let nowMs = atMs;
  for (let time = 0; time < 9; time += 1) {
    steps.push(...frozen(node, nowMs, 0.6 * intervalMs));
    nowMs += 0.7 * intervalMs;
  }
  // By then the node has received a heartbeat, and its own pauses no longer count.
  return [...steps, ...frozen(silent, nowMs + intervalMs, 1.3 * silenceLimitMs)];
};

/**
 * A node sends a heartbeat just before T is over. The others freeze at that moment, too briefly to
 * notice it, so the heartbeat is still unread when their timers run.
 */
const blink: Malice = (random, target, atMs): Fault => {
  const [silent = 0, ...others] = some(random, target, target.nodes);
  const { intervalMs, silenceLimitMs } = target;
  // A node sends an overdue heartbeat as soon as it resumes. T must not end before that.
  const beatMs = atMs + Math.min(1.1 * intervalMs, silenceLimitMs - 1.1 * intervalMs);
  const againMs = beatMs + silenceLimitMs - 0.04 * intervalMs;
  return [
    ...frozen(silent, atMs, beatMs - atMs),
    ...frozen(silent, beatMs + 1, againMs - beatMs - 1),
    ...others.flatMap((other) => frozen(other, againMs - 0.01 * intervalMs, 0.2 * intervalMs)),
  ];
};

/**
 * Alternates the two faults above. They begin late, because the checks accept a wrong declaration
 * of death shortly after a node has started.
 */
export function doubts(
  random: SeededRandom,
  target: Target,
  sinceMs: number,
  untilMs: number,
): readonly Fault[] {
  const faults: Fault[] = [];
  let atMs = sinceMs + 3 * target.silenceLimitMs + 5_000;
  const kinds = shuffled(random, [weary, blink]);
  while (atMs < untilMs) {
    for (const kind of kinds) {
      const steps = kind(random, target, atMs);
      faults.push(steps);
      atMs = Math.max(...steps.map((step) => step.atMs)) + target.silenceLimitMs;
    }
  }
  return faults;
}

function frozen(node: number, atMs: number, forMs: number): readonly Step[] {
  return [
    { type: 'freeze', node, atMs },
    { type: 'thaw', node, atMs: atMs + forMs },
  ];
}
