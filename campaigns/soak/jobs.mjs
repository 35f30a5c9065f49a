// The kinds of the soak, and the ways in which their jobs end.
import { setTimeout as sleep } from 'node:timers/promises';
import { defineKind } from '../../dist/durable/index.js';
import { cron, limit, runEntity, sequence } from '../../dist/machine.js';

/** The retention of finished jobs, their receipts and their history. */
export const RETENTION_MS = 60_000;
export const JOB_KINDS = ['renders', 'invoices', 'bundles'];
const TIMEOUT_MS = 5_000;

/**
 * Jobs take these scripts in turn. `attempts` says what the first attempts do, and later ones
 * succeed. `repair` is the operator's reaction. `endings` are the final states that the feed must
 * report, and `effects` the successful calls, those of children included.
 */
const SCRIPTS = [
  { kind: 'renders' },
  { kind: 'invoices' },
  { kind: 'bundles', attempts: ['throw'], effects: 2 },
  { kind: 'renders', attempts: ['throw'] },
  { kind: 'invoices', attempts: ['refuse'], endings: 'failed', effects: 0 },
  { kind: 'renders', attempts: ['hang'] },
  { kind: 'invoices', attempts: ['throw', 'throw'], repair: 'retry' },
  { kind: 'renders', attempts: ['throw', 'throw'], endings: 'failed', effects: 0 },
  { kind: 'bundles', attempts: ['hang'], cancel: {}, endings: 'cancelled', effects: 0 },
  { kind: 'renders', attempts: ['overrun', 'overrun'], endings: 'failed', effects: 0 },
  {
    kind: 'invoices',
    attempts: ['throw', 'throw'],
    repair: 'giveUp',
    endings: 'failed',
    effects: 0,
  },
  {
    kind: 'renders',
    attempts: ['hang'],
    cancel: { abort: true },
    endings: 'cancelled',
    effects: 0,
  },
  { kind: 'renders', attempts: ['throw', 'throw'], repair: 'retry', endings: 'failed done' },
];

export function scriptOf(number) {
  return { attempts: [], endings: 'done', effects: 1, ...SCRIPTS[number % SCRIPTS.length] };
}

/** `note` records an observation for the audit. */
export function defineKinds(note) {
  async function call({ input: { number, attempts }, attempt, signal, report }) {
    report({ attempt });
    // Each message is unique, so that a cache of causes would grow.
    const error = new Error(`attempt ${attempt} of job ${number} has failed`);
    switch (attempts[attempt - 1]) {
      case 'throw':
        throw error;
      case 'refuse':
        throw Object.assign(error, { retryable: false });
      case 'hang':
        return sleep(10 * TIMEOUT_MS, null, { signal });
      case 'overrun':
        return sleep(TIMEOUT_MS + 1_000);
      default:
        await note('effect', number);
        return `result ${number}`.padEnd(200);
    }
  }

  const twice = { retries: 1, minDelayMs: 250, timeoutMs: TIMEOUT_MS };
  const renders = sequence().step('call', call, {
    ...twice,
    mayFail: 'always',
    limit: limit('renderers', { perNode: 20 }),
  });
  const invoices = sequence().step('call', call, {
    ...twice,
    mayFail: true,
    limit: limit('billing', { concurrency: 4, rate: { count: 25, perMs: 1_000 } }),
    group: ({ input }) => `customer-${input.number}`,
  });
  const render = runEntity('renders', { cancel: { type: 'cancel', abort: true } });
  const bundles = sequence()
    .invoke('render', ({ number, attempts }) => ({ input: { number, attempts } }), render)
    .sleep('wait', 200)
    .start('bill', 'invoices', ({ number }) => ({ input: { number, attempts: [] } }));
  const minutes = sequence().step('call', ({ input }) =>
    note('minute', input.scheduledAt / 60_000),
  );

  const kindOf = (name, steps, options) =>
    defineKind({
      name,
      machine: steps.done(),
      forgetAfterMs: RETENTION_MS,
      onceForMs: RETENTION_MS,
      history: { keepMs: RETENTION_MS },
      ...options,
    });
  const listed = { feeds: ['audit'], index: { number: ({ context }) => context.input.number } };
  return {
    jobs: Object.entries({ renders, invoices, bundles }).map((entry) => kindOf(...entry, listed)),
    scheduled: kindOf('minutes', minutes, { schedule: cron('* * * * *', 'UTC') }),
  };
}
