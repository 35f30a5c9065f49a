/** A worker of the queue `webhooks`, whose receiver a test can break, hold up and repair. */

import { onTestFinished } from 'vitest';
import { defineQueue, memoryStore, type QueueCall, queue } from '../../src/durable/index.ts';
import type { EntityStore } from '../../src/durable/store/entity-store.ts';
import { limit } from '../../src/machine.ts';
import { callProgram } from './call-program.ts';
import { LocalNode } from './local-node.ts';
import { until } from './until.ts';

export interface Hook {
  readonly n: number;
  /** The error that the item throws until the receiver is repaired. */
  readonly fails?: string;
  readonly retryAfterMs?: number;
  /** Makes the call run until the test ends. */
  readonly hangs?: boolean;
  readonly password?: string;
}

export async function openWebhooks(
  store: EntityStore = memoryStore(),
  { guestsMayManage = true, retries = 0, concurrency = 10 } = {},
) {
  const { cluster, id } = await LocalNode.start({ nodeName: 'worker', store, guestsMayManage });
  const receiver = { isRepaired: false, hanging: 0, delivered: [] as string[] };
  const end = Promise.withResolvers<void>();
  onTestFinished(() => end.resolve());
  async function run({ input, queueKey }: QueueCall<Hook>) {
    const { n, fails, retryAfterMs, hangs } = input;
    if (fails && !receiver.isRepaired) throw Object.assign(new Error(fails), { retryAfterMs });
    if (hangs) {
      receiver.hanging += 1;
      await end.promise;
    }
    receiver.delivered.push(`${queueKey} ${n}`);
  }
  const hooks = queue(
    cluster,
    defineQueue({ name: 'webhooks', retries, limit: limit('outbound', { concurrency }), run }),
  );
  await hooks.started;

  /** Adds `count` items, of which the first has the fields of `first`. */
  async function add(key: string, count: number, first: Partial<Hook> = {}) {
    const inputs = Array.from({ length: count }, (_, n) => ({ n, ...(n === 0 && first) }));
    await Promise.all(inputs.map((input) => hooks.add(input, { key })));
  }
  const reaches = (key: string, state: string) =>
    until(async () => (await hooks.list({ keyPrefix: key }))[0]?.value === state, { everyMs: 20 });
  async function block(key: string, count: number, fails = 'status 503') {
    await add(key, count, { fails });
    await reaches(key, 'blocked');
  }
  const cli = (...words: string[]) => callProgram([...words, '--seed', id]);
  return { cluster, hooks, receiver, add, reaches, block, cli };
}
