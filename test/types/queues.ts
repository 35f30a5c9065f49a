/**
 * The types of queues. Each marked line must not compile, and all others must. Nothing here runs.
 */
import { Cluster } from 'chartmesh';
import { defineQueue, type QueueBatch, type QueueCall, queue } from 'chartmesh/durable';
import { limit } from 'chartmesh/machine';

const hooks = defineQueue({
  name: 'hooks',
  limit: ({ queueKey }) => limit(queueKey.slice(0, 2), { concurrency: 5 }),
  run: ({ input }: QueueCall<{ url: string; tries: number }>) => input.url,
});
const served = queue(Cluster, hooks);
const named = queue<typeof hooks>(Cluster, { name: 'hooks' });
// @ts-expect-error the name belongs to another queue
queue<typeof hooks>(Cluster, { name: 'hook' });

for (const each of [served, named]) {
  each.add({ url: 'a', tries: 1 }, { key: 'acme', once: 'e-1' });
  // @ts-expect-error a field is missing
  each.add({ url: 'a' });
}
// @ts-expect-error no such state
named.list({ in: 'stuck' });
for (const { value, context } of await named.list({ in: ['blocked', 'paused'] })) {
  context.failure?.error satisfies string | undefined;
  // @ts-expect-error no such state
  value satisfies 'stuck';
}
for (const { event } of await named.deadLetters()) {
  event?.input?.url satisfies string | undefined;
  // @ts-expect-error a number may have been redacted
  event?.input?.tries satisfies number | undefined;
}
// @ts-expect-error dropping everything must be explicit
named.drop('acme', {});

hooks.provide({ run: ({ input }) => input.tries + 1 });
// @ts-expect-error the input has no such field
hooks.provide({ run: ({ input }) => input.body });

defineQueue({ name: 'a', batch: 10, run: ({ items }: QueueBatch<number>) => items[0]?.input });
defineQueue<number>({ name: 'a', run: ({ input }) => input + 1 });
// @ts-expect-error with `batch`, the function gets items
defineQueue({ name: 'a', batch: 10, run: ({ input }: QueueCall<number>) => input });

declare const toNumber: {
  readonly '~standard': {
    readonly version: 1;
    readonly vendor: string;
    readonly validate: (value: unknown) => { value: number };
    readonly types?: { readonly input: string; readonly output: number } | undefined;
  };
};
const parsed = queue(
  Cluster,
  defineQueue({ name: 'parsed', schema: toNumber, run: ({ input }) => input.toFixed() }),
);
parsed.add('5');
// @ts-expect-error a producer adds what the schema takes
parsed.add(5);
