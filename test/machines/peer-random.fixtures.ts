import * as fc from 'fast-check';
import type { PeerEvent } from '../../src/machines/peer.ts';
import { allOrFew } from '../support/cases.ts';
import { startPeer } from './peer-rig.ts';

/**
 * Sessions are numbered by age, and 0 is the newest. A close therefore hits the current session or
 * an old one.
 */
type Step =
  | Exclude<PeerEvent, { session: number }>
  | { readonly type: 'session' }
  | { readonly type: 'session.closed'; readonly age: number }
  | { readonly type: 'wait'; readonly waitMs: number };

const plain = fc.constantFrom<Step>(
  { type: 'dial' },
  { type: 'introduced' },
  { type: 'dial.failed', failure: 'refused' },
  { type: 'dial.failed', failure: 'self' },
  { type: 'session' },
  { type: 'session' },
  { type: 'heartbeat' },
  { type: 'heartbeat' },
  { type: 'silence.suspect' },
  { type: 'silence.fresh' },
  { type: 'silence.over' },
  { type: 'leave' },
  { type: 'hangup' },
);
const step: fc.Arbitrary<Step> = fc.oneof(
  { weight: 5, arbitrary: plain },
  fc.record({ type: fc.constant('session.closed'), age: fc.nat({ max: 2 }) }),
  fc.record({ type: fc.constant('wait'), waitMs: fc.constantFrom(1, 100, 499, 500, 3_000) }),
);
const steps = fc.array(step, { maxLength: 60, size: 'max' });

/** A peer chart with a record of all its sessions and their ends. */
export function startWatched() {
  const test = startPeer();
  let newest = 0;
  const open = new Set<number>();
  const endedByThemselves = new Set<number>();
  const apply = (step: Step) => {
    if (step.type === 'wait') return test.clock.advance(step.waitMs);
    if (step.type === 'session') {
      newest += 1;
      open.add(newest);
      return test.send({ type: 'session', session: newest });
    }
    if (step.type !== 'session.closed') return test.send(step);
    const session = newest - step.age;
    if (open.has(session) && !test.closed.includes(session)) endedByThemselves.add(session);
    test.send({ type: 'session.closed', session });
  };
  return { ...test, apply, sessions: () => newest, endedByThemselves };
}

export const check = (run: (steps: Step[]) => void) =>
  fc.assert(fc.property(steps, run), { numRuns: allOrFew(100, 25) });
