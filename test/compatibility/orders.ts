/** Calls to the orders of shop.mjs, made by a node in another process. */
import { expect } from 'vitest';
import type { Filter } from '../../src/durable/index.ts';
import type { Member } from './member.ts';
import type { MixedCluster } from './mixed-cluster.ts';
import type { ShopEvent, ShopKind } from './shop.mjs';

export function ordersAt(member: Member) {
  return {
    create: (key: string, customer: string) =>
      member.run(
        async ({ shop }, input) => {
          await shop.orders.create(input.key, input, { timeoutMs: 30_000 });
        },
        { key, customer },
      ),
    ask: (key: string, event: ShopEvent, once?: string): Promise<unknown> =>
      member.run(
        ({ shop }, id, message, options) => shop.orders.get(id).ask(message, options),
        ...([key, event, { timeoutMs: 30_000, ...(once === undefined ? {} : { once }) }] as const),
      ),
    post: (key: string, event: ShopEvent, once: string) =>
      member.run(
        ({ shop }, id, message, options) => shop.orders.get(id).post(message, options),
        ...([key, event, { once }] as const),
      ),
    snapshot: (key: string) => member.run(({ shop }, id) => shop.orders.get(id).snapshot(), key),
    history: (key: string) => member.run(({ shop }, id) => shop.orders.get(id).history(), key),
    keys: (filter: Filter<ShopKind>) =>
      member.run(
        async ({ shop }, query) => (await shop.orders.list(query)).map(({ key }) => key),
        filter,
      ),
  };
}

/** Expects the feed to have delivered each entry of each history exactly once. */
export async function expectAuditOfHistories(site: MixedCluster, member: Member): Promise<void> {
  const orders = ordersAt(member);
  const histories = await Promise.all((await orders.keys({})).map(orders.history));
  await expectAudit(site, histories.flat());
}

/** Expects the table `audit` to have these transitions, and no others. */
export async function expectAudit(
  site: MixedCluster,
  transitions: readonly { key: string; seq: number; event: { type: string } }[],
): Promise<void> {
  const entries = transitions.map(({ key, seq, event }) => `${key} ${seq} ${event.type}`);
  expect(entries).not.toEqual([]);
  const audit = async () => {
    const rows = await site.query('select key, seq, type from audit');
    return rows.map(({ key, seq, type }) => `${key} ${seq} ${type}`).sort();
  };
  await expect.poll(audit).toEqual(entries.sort());
}
