/**
 * The machine of one key of `debounced`, which runs the jobs as its children. The names of its
 * states, delays, actors and fields are a stored format: see docs/internals/formats.md.
 */
import { type AnyStateMachine, assign, setup } from 'xstate';
import { shortened, thrownText } from '../../errors/short-text.ts';
import { fieldsOf } from '../../fields.ts';
import { DURABLE } from '../../limits/durable.ts';
import { secretsIn, withoutQuoted } from '../../redaction/redaction.ts';
import type { EntityKind } from '../entity/kind/kind.ts';
import { hostOf } from '../executor/logic/hosts.ts';
import { now } from '../machine/now.ts';
import { runEntity } from '../machine/run-entity.ts';
import { firstContext } from '../sequence/sequence-machine.ts';
import { supersede } from './supersede.ts';

/**
 * While an input waits for a job, the key checks whether that job has halted. Most jobs end within
 * this time, and so cost no check.
 */
const MIN_FIRST_CHECK_MS = 1_000;
/**
 * Further checks follow after a quarter of the time that the input has waited, within these bounds.
 * They become rarer because an outage makes all keys wait at once, and each check costs two writes.
 */
const MIN_CHECK_MS = 30_000;
const MAX_CHECK_MS = 600_000;

interface Context {
  readonly next: { input: unknown; firstAt: number; lastAt: number } | null;
  readonly error: string | null;
  /** The secret values in the job's input, which its error may quote. The name hides them. */
  readonly secrets?: readonly string[];
}

const clamp = (value: number, min: number, max: number) => Math.min(max, Math.max(min, value));

function withInput({ next }: Context, input: unknown): Context {
  const lastAt = now();
  const firstAt = Math.min(next?.firstAt ?? lastAt, lastAt);
  return { next: { input, firstAt, lastAt }, error: null };
}

const hasFailed = (event: unknown) => fieldsOf(fieldsOf(event).output).outcome === 'failed';

export function debounceMachine(
  { name: job, forgetAfterMs }: Pick<EntityKind, 'name' | 'forgetAfterMs'>,
  quietMs: number,
  maxWaitMs: number,
): AnyStateMachine {
  const staleMs = Math.max(DURABLE.onceForMs, forgetAfterMs ?? DURABLE.maxKeptMs);
  const wait = { target: 'waiting', actions: 'keepFirstInput' } as const;
  const again = { guard: 'hasNext', target: 'waiting' } as const;
  const unused = { entry: 'dropSecrets', on: { run: wait }, after: { unused: 'expired' } } as const;
  return setup({
    types: {
      context: {} as Context,
      events: {} as { type: 'run'; input?: unknown } | { type: 'cancel' },
    },
    actors: { job: runEntity(job, { cancel: null }), supersede },
    delays: {
      // The upper bound matters if a node with a fast clock has stored the times.
      quiet: ({ context: { next } }) =>
        next
          ? clamp(Math.min(next.lastAt + quietMs, next.firstAt + maxWaitMs) - now(), 0, quietMs)
          : 0,
      firstCheck: Math.max(MIN_FIRST_CHECK_MS, quietMs),
      nextCheck: ({ context: { next } }) =>
        clamp(next ? (now() - next.firstAt) / 4 : 0, MIN_CHECK_MS, MAX_CHECK_MS),
      // A key stays for as long as it must remember the idempotency keys of its events. After
      // a failure, it also stays for as long as the job has the input for a repair.
      unused: ({ context, event }) =>
        context.error !== null && hasFailed(event) ? staleMs : DURABLE.onceForMs,
    },
    guards: {
      hasNext: ({ context }) => context.next !== null,
      isOverdue: ({ context: { next } }) => next !== null && now() >= next.firstAt + maxWaitMs,
      hasFailed: ({ event }) => hasFailed(event),
      wasForgotten: ({ event }) => fieldsOf(fieldsOf(event).error).reason === 'forgotten',
      isRefusal: ({ event }) => fieldsOf(fieldsOf(event).error).delivered === 'no',
    },
    actions: {
      // This input replaces nothing. If the job refuses it, the key shows that as `refused`.
      keepFirstInput: assign(({ context, event }) => withInput(context, fieldsOf(event).input)),
      keepInput: assign(({ context, event }) => {
        const { input } = fieldsOf(event);
        // This throws, and so refuses the event, before a useless input replaces a good one.
        firstContext({ input });
        return withInput(context, input);
      }),
      keepSecrets: assign(({ context, self }) => ({
        secrets: [
          ...new Set(secretsIn([context.next?.input], (name) => hostOf(self).isSecret(name))),
        ],
      })),
      dropSecrets: assign({ secrets: [] }),
      keepFailure: assign(({ context: { secrets = [] }, event }) => {
        const { step, error } = fieldsOf(fieldsOf(event).output);
        return { error: shortened(`${step}: ${withoutQuoted(String(error), secrets)}`) };
      }),
      keepError: assign(({ context: { secrets = [] }, event }) => {
        const { error } = fieldsOf(event);
        const text = thrownText(fieldsOf(error).cause ?? error);
        return { error: shortened(withoutQuoted(text, secrets)) };
      }),
      clear: assign({ next: null, error: null }),
    },
  }).createMachine({
    id: 'debounce',
    context: { next: null, error: null },
    initial: 'idle',
    on: { cancel: '.idle' },
    states: {
      idle: { ...unused, entry: ['clear', 'dropSecrets'] },
      waiting: {
        on: {
          // An overdue delay is not restarted, so that a backlog of events cannot postpone it.
          run: [
            { guard: 'isOverdue', actions: 'keepInput' },
            { target: 'waiting', actions: 'keepInput', reenter: true },
          ],
        },
        after: { quiet: 'running' },
      },
      running: {
        entry: 'keepSecrets',
        invoke: {
          id: 'job',
          src: 'job',
          input: ({ context }) => ({ input: context.next?.input }),
          onDone: [
            again,
            { guard: 'hasFailed', target: 'stale', actions: 'keepFailure' },
            { target: 'idle' },
          ],
          onError: [
            again,
            { guard: 'wasForgotten', target: 'stale', actions: 'keepError' },
            { guard: 'isRefusal', target: 'refused', actions: 'keepError' },
            { target: 'idle' },
          ],
        },
        on: { run: { actions: 'keepInput' }, cancel: '.latest' },
        initial: 'latest',
        states: {
          // The job has the latest input. This entry action runs after the job has got it.
          latest: { entry: 'clear', on: { run: { target: 'outdated', actions: 'keepInput' } } },
          outdated: { after: { firstCheck: 'checking' } },
          checking: {
            invoke: {
              id: 'supersede',
              src: 'supersede',
              input: ({ self }): string =>
                String(fieldsOf(self.getSnapshot().children.job?.getSnapshot()).asked),
              onDone: 'checked',
              onError: 'checked',
            },
          },
          checked: { after: { nextCheck: 'checking' } },
        },
      },
      refused: unused,
      // The name `failed` would make the commands take the key for a job.
      stale: unused,
      expired: { type: 'final' },
    },
  });
}
