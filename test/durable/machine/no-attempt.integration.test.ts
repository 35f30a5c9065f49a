import { describe, expect, test } from 'vitest';
import { type AnyActorLogic, fromPromise } from 'xstate';
import { defineKind } from '../../../src/durable/index.ts';
import { limit, step } from '../../../src/machine.ts';
import { KindNode } from '../entities/kind-node.ts';
import { forever, mailWith } from './no-attempt.fixtures.ts';

const kindWith = (send: AnyActorLogic) => defineKind({ name: 'mails', machine: mailWith(send) });

describe('`hasNoAttempt` in an entity', () => {
  async function cancelled(site: KindNode, kind: ReturnType<typeof kindWith>, key: string) {
    await site.run(site.of(kind).get(key).post({ type: 'cancel' }));
    await site.sim.advance(2_000);
    return (await site.snapshot(kind, key)).value;
  }
  const hourly = () => ({ limit: limit('mail', { rate: { count: 1, perMs: 3_600_000 } }) });

  test('is true for a queued step, also after a crash, and false for a step that has started', async () => {
    const kind = kindWith(step(forever, hourly()));
    const site = await KindNode.start([kind]);
    for (const key of ['run', 'queued', 'restored']) await site.create(kind, key);
    expect(await cancelled(site, kind, 'queued')).toBe('cancelled');
    await site.crash();
    expect(await cancelled(site, kind, 'restored')).toBe('cancelled');
    expect(await cancelled(site, kind, 'run')).toBe('sending');
  });

  test("is false during a step's backoff", async () => {
    const kind = kindWith(step(() => Promise.reject(new Error('504')), { minDelayMs: 60_000 }));
    const site = await KindNode.start([kind]);
    await site.create(kind, 'a');
    expect(await cancelled(site, kind, 'a')).toBe('sending');
  });

  test('is false for a promise, and for a queued step that was a running promise before a deploy', async () => {
    const [old, next] = [kindWith(fromPromise(forever)), kindWith(step(forever, hourly()))];
    const site = await KindNode.start([old]);
    for (const key of ['a', 'b', 'c']) await site.create(old, key);
    expect(await cancelled(site, old, 'a')).toBe('sending');
    site.kinds = [next];
    await site.crash();
    await site.crash();
    expect([await cancelled(site, next, 'b'), await cancelled(site, next, 'c')]).toEqual([
      'sending',
      'sending',
    ]);
  });
});
