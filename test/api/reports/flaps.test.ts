import { expect, test } from 'vitest';
import { Flaps } from '../../../src/api/reports/flaps.ts';
import type { SessionCause } from '../../../src/inspect/events.ts';
import { NodeId } from '../../../src/membership/node-id.ts';
import { flapFindingsIn } from '../../../src/operations/diagnosis/node-findings.ts';
import { examine } from '../../../src/operations/inventory/examined.ts';

const B = NodeId.parse('b@10.0.0.2:4369');

function counter() {
  const clock = { at: 0, now: () => clock.at };
  const flaps = new Flaps(clock);
  const lose = (seconds: number, cause: SessionCause = 'closed', uid = 'first', nodeId = B) => {
    clock.at = seconds * 1_000;
    flaps.note({ type: 'session.closed', nodeId, uid, cause });
    return flaps.note({ type: 'node.down', nodeId, reason: 'connection_closed' });
  };
  return { clock, flaps, lose };
}

test('a peer is flapping while three of its losses are less than five minutes old', () => {
  const { clock, flaps, lose } = counter();
  for (const seconds of [0, 200, 300]) expect(lose(seconds)).toBeUndefined();
  expect(flaps.list()).toEqual([]);
  expect(lose(320, 'silent')).toContain(`${B} is flapping: it was lost 3 times in 120 s`);
  clock.at = 499_999;
  expect(flaps.list()).toEqual([
    { peer: B, count: 3, spanMs: 120_000, cause: 'silent', hasRestarted: false },
  ]);
  clock.at = 500_000;
  expect(flaps.list()).toEqual([]);
});

test('a flapping peer is logged again only after five minutes without a loss', () => {
  const { lose } = counter();
  const times = [0, 1, 2, 3, 302, 601, 602, 603, 903, 904, 905];
  expect(times.filter((seconds) => lose(seconds))).toEqual([2, 905]);
});

test.for(['left', 'hangup'] as const)('a session that ends as `%s` is not a loss', (cause) => {
  const { flaps, lose } = counter();
  for (const seconds of [0, 1, 2]) lose(seconds, cause);
  expect(flaps.list()).toEqual([]);
});

test('single losses of several peers are not flapping', () => {
  const { flaps, lose } = counter();
  for (const name of 'bcd') lose(0, 'closed', name, NodeId.parse(`${name}@10.0.0.2:4369`));
  expect(flaps.list()).toEqual([]);
});

test('a cause without a wording of its own is logged by its name', () => {
  const { lose } = counter();
  const [, , text] = [0, 1, 2].map((seconds) => lose(seconds, 'too_large'));
  expect(text).toContain('with the cause too_large. Look up that cause');
});

test('a peer that keeps freezing gets the advice for a freeze, even if it was restarted meanwhile', () => {
  const { lose } = counter();
  const [, , text] = ['old', 'old', 'new'].map((uid, seconds) => lose(seconds, 'silent', uid));
  expect(text).toContain('has restarted between the losses. Check whether its process is paused');
});

test('the advice for a peer that keeps restarting names SIGTERM', () => {
  const { lose } = counter();
  const [, , text] = [0, 1, 2].map((seconds) => lose(seconds, 'closed', `run ${seconds}`));
  expect(text).toContain('end it with SIGTERM');
});

const report = (peer: string, count = 3) => {
  return { peer, count, spanMs: 9_000, cause: 'closed', hasRestarted: false };
};

async function findingsIn(reports: Record<string, unknown>) {
  const examined = Object.entries(reports).map(([id, flappingPeers]) =>
    examine(id, { wallNow: () => 0 }, async () => ({ release: '1', wallMs: 0, flappingPeers })),
  );
  return flapFindingsIn((await Promise.all(examined)).filter((each) => each !== null));
}

test('the healthy peers that a flapping node has lost are not named', async () => {
  const reports = { a: [report('b')], b: [report('a'), report('c')], c: [report('b', 4)] };
  expect(await findingsIn(reports)).toEqual([
    { type: 'flapping', flapping: report('b', 4), nodes: ['a', 'c'] },
  ]);
});

test('two nodes that keep losing only each other are both named', async () => {
  const found = await findingsIn({ a: [report('b')], b: [report('a')], c: [] });
  expect(found.map(({ flapping }) => flapping.peer)).toEqual(['b', 'a']);
});

test('an absent or unreadable report of flapping peers is skipped', async () => {
  const reports = { a: undefined, b: [null, { ...report('a'), count: 'many' }], c: [report('b')] };
  expect(await findingsIn(reports)).toMatchObject([{ flapping: { peer: 'b' }, nodes: ['c'] }]);
});
