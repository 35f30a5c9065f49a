/**
 * Tables with rows as the first release wrote them. Later releases must read them: do not change.
 */
import { readFileSync } from 'node:fs';
import { expect } from 'vitest';
import type { StoreSession } from '../../../../src/durable/store/entity-store.ts';
import { listByFind } from '../list.ts';

const LIFE = 9_007_199_254_740_991;

export function sampleOf(store: 'postgres' | 'sqlite'): string {
  return readFileSync(new URL(`${store}.sql`, import.meta.url), 'utf8');
}

/** Expects the rows of the sample in a session of the cluster `shop`. */
export async function expectSample(session: StoreSession): Promise<void> {
  const orders = { kind: 'orders', shard: 0, life: LIFE };
  const since = 1_767_225_600_000;
  expect(
    await session.read({ ...orders, key: 'o-17', was: null, once: ['payment 1'] }),
  ).toMatchObject({
    isMine: true,
    tag: 42,
    body: expect.toSatisfy((body) => Buffer.from(body).toString('hex') === '0102ff'),
    once: [
      {
        id: 'payment 1',
        print: 'a1b2',
        until: 1_767_312_000_000,
        answer: expect.toSatisfy(
          (answer) => Buffer.from(answer).toString('hex') === '81a576616c756504',
        ),
      },
    ],
  });
  expect(await session.read({ ...orders, key: 'o-19', was: null })).toMatchObject({
    isMine: true,
    tag: 44,
    body: null,
    once: [],
  });
  expect(await listByFind(session, { kind: 'orders', limit: 9 })).toEqual([
    { key: 'o-17', state: 'open', since, due: 1_767_225_660_000, version: 3, halted: null },
    { key: 'o-18', state: 'paid', since, due: null, version: 2, halted: 'no stock' },
  ]);
  const shards = await session.shards();
  expect([...shards].sort((a, b) => a.shard - b.shard)).toMatchObject([
    { kind: 'orders', shard: 0, epoch: 7, life: LIFE, isFree: false },
    { kind: 'orders', shard: 1, epoch: 2, life: 5, isFree: true },
    { kind: 'orders', shard: 2, epoch: 0, life: null, isFree: true },
  ]);
  expect((await session.renew(LIFE)).lives).toEqual([
    {
      life: LIFE,
      name: 'a@10.0.0.1:4369',
      beat: expect.toBeOneOf([12, 13]),
      serves: [{ kind: 'orders', version: 3 }],
    },
  ]);
}
