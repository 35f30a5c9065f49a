/** The queue of a seed, as one process defines it. Its function records each call. */
import { defineQueue, type QueueBatch, type QueueCall } from '../../src/durable/index.ts';
import { fieldsOf } from '../../src/fields.ts';
import { limit } from '../../src/machine.ts';
import type { SimulatedNode } from '../../src/testing/index.ts';
import { pick } from '../slow-links.ts';
import type { Call, Diary, Item, Process } from './diary.ts';
import { limitNameOf, TIMEOUT_MS } from './plan.ts';

export const QUEUE = 'items';

export const processOf = ({ name, lives }: SimulatedNode): Process => `${name}#${lives}`;

export function queueOn(node: SimulatedNode, diary: Diary) {
  const { plan } = diary;
  const { clock, random } = node;
  const process = processOf(node);
  const sleep = (ms: number) => new Promise<void>((resolve) => clock.setTimeout(resolve, ms));

  async function run({ items: given, queueKey, attempt, signal }: QueueBatch<number>) {
    const items = given.map(({ input }) => diary.items[input] as Item);
    const ending = items.find(({ endings }) => endings.length > 0)?.endings.shift() ?? 'ok';
    const retryAfterMs = ending === 'retryAfter' ? pick(random, [700, 3_000]) : 0;
    const call: Call = {
      ...{ process, queueKey, items, attempt, ending, retryAfterMs },
      index: diary.calls.length,
      idempotencyKeys: given.map(({ key }) => key),
      at: diary.now(),
      until: Infinity,
      untilIndex: Infinity,
      end: null,
    };
    diary.calls.push(call);
    for (const item of items) item.calls.push(call);
    const aborted = new Promise<void>((resolve) => {
      signal.addEventListener('abort', () => {
        diary.endCall(call, String(fieldsOf(signal.reason).reason));
        resolve();
      });
    });
    const ms = pick(random, plan.callsMs);
    if (ending === 'hangs') await aborted;
    else if (ending === 'outlasts') await sleep(TIMEOUT_MS + 300);
    else if (ms > 0) await Promise.race([sleep(ms), aborted]);
    diary.endCall(call, 'settled');
    if (ending === 'outlasts') return;
    signal.throwIfAborted();
    if (ending === 'ok') return;
    throw Object.assign(new Error(ending), { retryable: ending !== 'fatal', retryAfterMs });
  }

  const limitOf = ({ queueKey }: { queueKey: string }) =>
    limit(limitNameOf(plan, queueKey), plan.limit ?? {});
  const { perKey, batch, keyRate, retries, mayFail, expireAfterMs } = plan;
  const options = {
    ...{ name: QUEUE, perKey, keyRate, retries, mayFail, expireAfterMs },
    limit: plan.limit && (plan.hasTwoLimits ? limitOf : limitOf({ queueKey: '' })),
    timeoutMs: TIMEOUT_MS,
    minDelayMs: 100,
    maxDelayMs: 1_000,
  };
  if (batch !== undefined) return defineQueue({ ...options, batch, run });
  return defineQueue({
    ...options,
    run: (call: QueueCall<number>) => run({ ...call, items: [call] }),
  });
}
