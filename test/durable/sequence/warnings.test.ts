import { expect, test } from 'vitest';
import { defineKind } from '../../../src/durable/index.ts';
import { sequence } from '../../../src/machine.ts';
import { KindSite } from '../entities/kind-site.ts';

test('a step result with the name of an input field is reported once, and takes precedence over that field', async () => {
  const machine = sequence()
    .step('user', () => 'Ada')
    .done(({ user }) => user);
  const kind = defineKind({ name: 'jobs', machine });
  const site = await KindSite.start([kind]);
  await site.create(kind, 'a', { userId: 7 });
  expect(site.troubles).toEqual([]);
  for (const key of ['b', 'c']) await site.create(kind, key, { user: 7 });
  expect(site.troubles).toEqual([expect.stringContaining("hides the field 'user'")]);
  expect((await site.snapshot(kind, 'b')).output.value).toBe('Ada');
});

test('a `start` part that creates over 10,000 entities causes a warning', {
  tags: 'slow',
}, async () => {
  const machine = sequence<{ length: number }>()
    .start('all', 'mails', ({ length }) => Array.from({ length }, () => ({ input: {} })))
    .done();
  const kind = defineKind({ name: 'newsletters', machine });
  const site = await KindSite.start([kind]);
  const warnings = () => site.troubles.filter((text) => text.includes('batch'));
  await site.create(kind, 'a', { length: 10_000 });
  expect(warnings()).toEqual([]);
  await site.create(kind, 'b', { length: 10_001 });
  expect(warnings()).toEqual([expect.stringContaining("starts 10,001 entities of 'mails'")]);
});
