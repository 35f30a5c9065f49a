import { describe, expect, test } from 'vitest';
import { check, defineKind } from '../../../src/durable/index.ts';
import { after, kindOf, raised, waiting } from './definition-mistakes.fixtures.ts';
import { KindNode } from './kind-node.ts';

describe('a transition fails if a delay is invalid', () => {
  test.each([
    [after, () => Number.NaN, "'due' of 'posts' must be a number of milliseconds, got NaN"],
    [after, () => undefined, "'due' of 'posts' must be a number of milliseconds, got undefined"],
    [after, () => '5', "'due' must be a number of milliseconds"],
    [raised, () => Number.NaN, `the delay of "send" in 'posts' must be a number`],
    [raised, () => new Date(Number.NaN), "'due' must be a number"],
  ])('and the error names the delay (case %#)', async (config, due, text) => {
    const kind = kindOf(config, { due });
    const site = await KindNode.start([kind]);
    await site.create(kind, 'p');
    expect(await site.ask(kind, 'p', 'plan')).toMatchObject({
      reason: 'threw',
      cause: { message: expect.stringContaining(text) },
    });
    expect((await site.snapshot(kind, 'p')).value).toBe('draft');
  });
});

describe('a migration', () => {
  async function starting(delay: unknown) {
    const old = kindOf(waiting({}));
    const site = await KindNode.start([old]);
    await site.create(old, 'p');
    await site.ask(old, 'p', 'plan');
    const { machine } = kindOf(after, { due: () => delay });
    const migrate = { 1: { start: { delays: ['due'] } } } as never;
    return { site, next: defineKind({ name: 'posts', machine, version: 2, migrate }) };
  }

  test.each([null, '', 'soon'])(
    'that would start a delay of %j is rejected by `check`',
    async (delay) => {
      const { site, next } = await starting(delay);
      expect(await site.run(check(next, { store: site.sim.store }))).toMatchObject({
        ok: false,
        findings: [{ remedy: expect.stringContaining("the delay 'due' must be a number") }],
      });
    },
  );

  test.each(['600000', 600_000n])(
    'converts a delay of %o to a number when it starts it',
    async (delay) => {
      const { site, next } = await starting(delay);
      site.kinds = [next];
      await site.crash();
      await site.ask(next, 'p', 'wake');
      await site.sim.skip(500_000);
      expect((await site.snapshot(next, 'p')).value).toBe('planned');
      await site.sim.skip(100_000);
      await site.sim.advance(5_000);
      expect((await site.snapshot(next, 'p')).value).toBe('sent');
    },
  );
});
