/** The applications that the campaign `releases` draws and keeps, and the builds that run them. */
import { existsSync } from 'node:fs';
import { expect, test } from 'vitest';
import { LAST_RELEASE } from '../../harness/release.mjs';

const load = (name: string) =>
  import(new URL(`../../campaigns/releases/${name}.mjs`, import.meta.url).href);
const { casesOf, keptCases } = await load('cases');
const { drawPlan } = await load('plan');
const { comparisonsOf } = await load('trial');
const { describePlan } = await load('words');

const SUBJECT = { name: 'new', folder: '/new' };
const OLDS = ['old', 'other'].map((name) => ({ name, folder: `/${name}` }));
const CALLER = { target: 'service' };

test('a seed gives the same application each time', () => {
  expect(describePlan(drawPlan(7))).toEqual([
    'Replicas: 2, with heartbeats every 1500 ms.',
    'From 0 ms, volleys-1 makes 240 calls to a service, in groups of fewer than 20 over 6000 ms, of 20 bytes, by one key of replica 0, with a timeout of 60000 ms. The work blocks (20 ms), returns 20 bytes.',
    'At 2000 ms, replica 0 is blocked for 600 ms, and then calls replica.stop().',
    'Bystanders on replica 0, with a timeout of 2000 ms: actor, room, http.',
  ]);
});

test.each([
  'by one key of replica 0',
  'asks to rooms',
  'asks to entities',
  'posts to entities',
  'new jobs, all at once',
  'It changes its input object',
  'Still on the old release: callers',
  'Still on the old release: replica',
  'replica 0 gets SIGTERM. At 2500 ms, replica 1 gets SIGTERM.',
])('among 200 seeds, there is an application whose description contains "%s"', (words) => {
  const plans = Array.from({ length: 200 }, (_, seed) => describePlan(drawPlan(seed)).join(' '));
  expect(plans.filter((plan) => plan.includes(words)).length).toBeGreaterThan(0);
});

test('a seed runs as the kept case with the same plan, but not as one that an earlier generator drew', () => {
  const kept = [
    { name: 'same', plan: drawPlan(1) },
    { name: 'earlier', plan: { ...drawPlan(2), replicas: 9 } },
  ];
  const names = casesOf([1, 2], kept, kept).map(({ name }: { name: string }) => name);
  expect(names).toEqual(['same', 'earlier', 'seed 2']);
});

test('each kept case has a plan, and each of its exceptions names the last release, a reason and an existing page', () => {
  const kept = keptCases();
  expect(kept.length).toBeGreaterThan(0);
  for (const { name, plan, exceptions } of kept) {
    expect(describePlan(plan).join(), name).not.toContain('undefined');
    for (const { beside, measure, reason, remedy } of exceptions) {
      expect(beside, name).toBe(LAST_RELEASE);
      expect([measure, reason, remedy], name).toEqual([
        expect.stringContaining(': '),
        expect.stringMatching(/\w.*\.$/),
        expect.stringMatching(/^docs\/.+\.md(#|$)/),
      ]);
      expect(existsSync(new URL(`../../${remedy}`, import.meta.url)), remedy).toBe(true);
    }
  }
});

test('two old builds are compared with a single cluster of the new build', () => {
  const [first, second] = comparisonsOf({ notUpgraded: [], callers: [CALLER] }, SUBJECT, OLDS);
  expect(first.after).toBe(second.after);
  const sides = [first.before, second.before, first.after];
  expect(sides.map((side) => side.buildOf('callers'))).toEqual(['/old', '/other', '/new']);
});

test('in a mixed cluster, the processes that are not upgraded run the release of their comparison', () => {
  const plan = { notUpgraded: ['replica-1'], callers: [CALLER] };
  const [first, second] = comparisonsOf(plan, SUBJECT, OLDS);
  const members = ['callers', 'replica-0', 'replica-1'];
  expect(members.map(first.after.buildOf)).toEqual(['/new', '/new', '/old']);
  expect(members.map(second.after.buildOf)).toEqual(['/new', '/new', '/other']);
});
