/**
 * Scenarios with jobs whose steps compete for permits. The `world` records the order of the calls.
 */
import { setup } from 'xstate';
import { defineKind } from '../../../src/durable/index.ts';
import { limit, type StepArgs, type StepOptions, step } from '../../../src/machine.ts';
import type { Play, Scenario } from '../../../src/testing/index.ts';

const providerOf = ({ input }: { input: string }) => input.slice(0, 1);
const one = limit('api', { concurrency: 1 });

export const LIMITED = {
  "a step's concurrency": { concurrency: 1 },
  'a concurrency': { limit: one },
  'a rate': { limit: limit('api', { rate: { count: 1, perMs: 13_000 } }) },
  perNode: { limit: limit('api', { perNode: 1 }) },
  'a rate that outlasts a delay': { limit: limit('api', { rate: { count: 1, perMs: 90_000 } }) },
  'a pause': { limit: limit('api', { concurrency: 1, pauseOnRetryAfter: true }) },
  groups: { limit: limit('api', { perGroup: 1 }), group: providerOf },
  'turns of groups': { limit: one, group: providerOf },
  priorities: { limit: one, priority: ({ input }) => (input.startsWith('b') ? 9 : 0) },
  'groups under perNode': { limit: limit('api', { perNode: 1 }), group: providerOf },
  'chosen limits': { limit: (args) => limit(providerOf(args), { concurrency: 1 }) },
} satisfies Record<string, StepOptions<string>>;

export function limited(name: keyof typeof LIMITED, keys: readonly string[]) {
  const options: StepOptions<string> = { ...LIMITED[name], retries: 1, minDelayMs: 17_000 };
  const machine = setup({
    types: { input: { key: '' }, context: { key: '' } },
    actors: { call: step<void, string>(async () => {}, options) },
    // The engines may fire delays that are only milliseconds apart in different orders.
    delays: { patience: ({ context }) => 47_000 + 29_000 * keys.indexOf(context.key) },
  }).createMachine({
    context: ({ input }) => input,
    initial: 'calling',
    states: {
      calling: {
        invoke: {
          src: 'call',
          input: ({ context }) => context.key,
          onDone: 'ok',
          onError: 'failed',
        },
        after: { patience: 'expired' },
      },
      ok: {},
      failed: {},
      expired: {},
    },
  });
  const jobs = defineKind({ name: 'jobs', machine });
  const call = ({ input }: StepArgs<string>, { world }: Play<string[]>) => {
    const isThrottled = name === 'a pause' && world.push(input) === 1;
    if (isThrottled) throw Object.assign(new Error('429'), { retryAfterMs: 120_000 });
    if (!world.includes(input)) world.push(input);
  };
  const start = async ({ of }: Play<string[]>) => {
    for (const key of keys) await of(jobs).create(key, { key });
  };
  const scenario: Scenario = {
    kinds: [jobs],
    world: () => [],
    steps: { call } as never,
    start: start as never,
  };
  return { scenario, watched: keys.map((key) => `jobs/${key}`) };
}
