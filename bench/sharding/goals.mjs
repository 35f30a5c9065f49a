// Goals for keyed requests, all with 64 requests in flight.
import { judged } from '../support/goals.mjs';

/** The requests per second over NATS that the Go library clstr-go has published. */
const CLSTR_GO = 27_000;

/**
 * `of` names a variant: the goal is then a ratio to its rate. Without `of`, the goal is a rate per
 * second.
 */
const GOALS = [
  { variant: 'mesh, remote', goal: 5 * CLSTR_GO },
  { variant: 'memory, local', goal: 150_000 },
  { variant: 'NATS, remote', of: 'bare NATS', goal: 0.85 },
  // Runs of the same code differ by a tenth.
  { variant: 'mesh, remote', of: 'release, mesh', goal: 0.9 },
  { variant: 'memory, local', of: 'release, memory', goal: 0.9 },
];

/** Judges the goals of the measured variants. */
export function goalsOf(rows) {
  const rates = new Map(
    rows.map(({ payload, variant, medians }) => [`${payload} ${variant}`, medians['x64 asks/s']]),
  );
  const payloads = [...new Set(rows.map(({ payload }) => payload))];
  return payloads.flatMap((payload) =>
    GOALS.flatMap(({ variant, of, goal }) => {
      const rate = rates.get(`${payload} ${variant}`);
      const base = of ? rates.get(`${payload} ${of}`) : 1;
      if (rate === undefined || base === undefined) return [];
      const measured = rate / base;
      const says = of ? `${variant} / ${of}` : `${variant}, requests/s`;
      const bounds = { atLeast: goal, ofRelease: of?.startsWith('release') };
      return [{ payload, ...judged(says, { measured }, bounds), goal }];
    }),
  );
}
