/** The ticks of a whole node read its sessions only while something may be due. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { Revocations } from '../../src/node/dialling/revocations.ts';
import { Rotation } from '../../src/node/dialling/rotation.ts';
import { Session } from '../../src/node/session/session.ts';
import { SessionTable } from '../../src/node/session/session-table.ts';
import { createSimulation } from '../../src/testing/index.ts';

test('two idle nodes read their session in at most 2 of the 20 ticks of an interval', async () => {
  const sim = createSimulation({ seed: 1, nodes: 2, config: { heartbeatIntervalMs: 5_000 } });
  onTestFinished(() => sim.dispose());
  sim.start();
  await sim.advance(10_000);
  const reads = vi.spyOn(Session.prototype, 'isIdle');
  onTestFinished(() => reads.mockRestore());
  await sim.advance(25_000);
  expect(reads.mock.calls.length).toBeGreaterThanOrEqual(10);
  expect(reads.mock.calls.length).toBeLessThanOrEqual(20);
});

/** The parts of a node with one session, whose secret and certificate are valid until `retire`. */
function partsWithSession() {
  let isValid = true;
  const check = () => isValid;
  const sessions = new SessionTable();
  sessions.add({ isTrustedBy: check } as never);
  sessions.activity.isStirred = false;
  const retire = () => {
    isValid = false;
  };
  const parts = {
    clock: { now: () => 100 },
    config: { limits: { secretGraceMs: 60_000 } },
    random: { float: () => 0.5 },
    renewals: { begin: () => {}, waitMs: () => 0 },
    secrets: { replace: () => {}, accepts: check, isPreferred: check },
    sessions,
  };
  return { parts: parts as never, retire, activity: sessions.activity };
}

test('new secrets end a rest, and each tick then sweeps while a session has an old one', () => {
  const { parts, retire, activity } = partsWithSession();
  const rotation = new Rotation(parts);
  expect(rotation.sweep(100)).toBe(Number.POSITIVE_INFINITY);
  retire();
  rotation.replace([]);
  expect([activity.isStirred, rotation.sweep(200)]).toEqual([true, 200]);
});

test('new certificates end a rest, and each tick then sweeps while a session is untrusted', () => {
  const { parts, retire, activity } = partsWithSession();
  const revocations = new Revocations(parts);
  revocations.replace({ ca: [] }, false);
  expect([activity.isStirred, revocations.sweep(100)]).toEqual([true, Number.POSITIVE_INFINITY]);
  retire();
  expect(revocations.sweep(200)).toBe(200);
});
