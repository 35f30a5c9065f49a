/** The machine of all entities of the campaign. It records everything that happens to it. */
import {
  assign,
  createMachine,
  enqueueActions,
  fromPromise,
  raise,
  sendParent,
  sendTo,
  setup,
} from 'xstate';
import type { ReplyTo } from '../../../src/actors/association/reply-to.ts';
import { reply } from '../../../src/actors/refs/reply.ts';
import { invocationKey } from '../../../src/durable/index.ts';
import type { entity } from '../../../src/machine.ts';

export interface Take {
  readonly type: 'take';
  readonly number: number;
  /**
   * What the entity does for this event. `ring` starts a delay. `work` invokes a promise, which
   * replaces the running one. `send` sends a message to the next entity. `keep` leaves the ask
   * pending until the next event answers it.
   */
  readonly wish: 'none' | 'ring' | 'work' | 'send' | 'keep';
  /** Duration of the delay or of the promise. */
  readonly forMs: number;
  readonly replyTo?: ReplyTo<number | Late>;
}

/** The reply to a kept request. The count includes the later event that has answered it. */
interface Late {
  readonly type: 'late';
  readonly count: number;
}

interface Ring {
  readonly type: 'ring';
  readonly number: number;
  readonly dueMs: number;
}

/** What the child of an entity sends to its parent. */
interface Heard {
  readonly type: 'heard';
  readonly number: number;
}

export interface Parcel {
  readonly type: 'parcel';
  readonly from: string;
  readonly number: number;
}

export interface Job {
  readonly number: number;
  readonly forMs: number;
}

export interface Diary {
  readonly key: string;
  /** Numbers of the processed events, in order. */
  readonly took: readonly number[];
  /**
   * The numbers of the processed events, as echoed by a child actor. 0 marks the start of the
   * child.
   */
  readonly heard: readonly number[];
  /** Delays that have fired: the number, when it was due, and when it fired. */
  readonly rang: readonly (readonly [number: number, dueMs: number, atMs: number])[];
  /** The last promise that was begun. */
  readonly job: Job;
  /** Promises that have ended: the number of each, and the number in its result. */
  readonly done: readonly (readonly [number: number, result: number])[];
  /** The number of messages sent to the next entity. */
  readonly sent: number;
  /** Numbers of the messages of other entities, by their keys. */
  readonly parcels: Readonly<Record<string, readonly number[]>>;
  /** The pending request that the next event answers. */
  readonly kept?: Take['replyTo'];
}

/** What the machine needs of the process it runs in. */
export interface Clerk {
  /** The time of the simulation, regardless of the wall clock of the node. */
  now(): number;
  next(key: string): ReturnType<typeof entity>;
  acted(entity: string, number: number, effectKey: unknown): void;
  /** Resolves with the number of the job; the signal cancels it. */
  work(job: Job, effectKey: unknown, signal: AbortSignal): Promise<number>;
}

const child = createMachine({
  types: {} as { events: Heard },
  entry: sendParent({ type: 'heard', number: 0 }),
  on: { heard: { actions: sendParent(({ event }) => event) } },
});

export function postMachine(clerk: Clerk) {
  const noted = ['note', 'tellChild', 'act', 'answerKept'] as const;
  const took = [...noted, 'answer'] as const;
  return setup({
    types: {} as {
      context: Diary;
      events: Take | Ring | Heard | Parcel;
      input: { readonly key: string };
    },
    actors: {
      child,
      job: fromPromise<number, Job>(({ input, self, signal }) =>
        clerk.work(input, invocationKey(self), signal),
      ),
    },
    actions: {
      note: assign(({ context, event }) =>
        event.type === 'take' ? { took: [...context.took, event.number] } : {},
      ),
      tellChild: sendTo('child', ({ event }) => ({
        ...{ type: 'heard', number: event.type === 'take' ? event.number : -1 },
      })),
      act: (args) => {
        const { context, event } = args;
        if (event.type === 'take') clerk.acted(context.key, event.number, Reflect.get(args, 'key'));
      },
      answer: reply(({ context }) => context.took.length),
      answerKept: enqueueActions(({ context: { kept, took }, enqueue }) => {
        if (!kept) return;
        const late: Late = { type: 'late', count: took.length };
        enqueue.sendTo(kept as never, late as never);
        enqueue.assign({ kept: undefined });
      }),
      count: assign({ sent: ({ context }) => context.sent + 1 }),
      send: sendTo(
        ({ context }) => clerk.next(context.key),
        ({ context }): Parcel => ({ type: 'parcel', from: context.key, number: context.sent }),
      ),
    },
    guards: {
      wants: ({ event }, wish: Take['wish']) => event.type === 'take' && event.wish === wish,
    },
  }).createMachine({
    context: ({ input: { key } }) => ({
      ...{ key, took: [], heard: [], rang: [], done: [], sent: 0, parcels: {} },
      job: { number: 0, forMs: 0 },
    }),
    invoke: { src: 'child', id: 'child' },
    initial: 'idle',
    states: {
      idle: {},
      working: {
        invoke: {
          ...{ src: 'job', id: 'job' },
          input: ({ context }) => context.job,
          onDone: {
            target: 'idle',
            actions: assign({
              done: ({ context, event }) => [
                ...context.done,
                [context.job.number, event.output] as const,
              ],
            }),
          },
        },
      },
    },
    on: {
      take: [
        {
          guard: { type: 'wants', params: 'work' },
          target: '.working',
          actions: [
            ...took,
            assign({ job: ({ event: { number, forMs } }) => ({ number, forMs }) }),
          ],
        },
        {
          guard: { type: 'wants', params: 'ring' },
          actions: [
            ...took,
            raise(
              ({ event }) => ({
                ...{ type: 'ring', number: event.number },
                dueMs: clerk.now() + event.forMs,
              }),
              { delay: ({ event }) => event.forMs },
            ),
          ],
        },
        { guard: { type: 'wants', params: 'send' }, actions: [...took, 'count', 'send'] },
        {
          guard: { type: 'wants', params: 'keep' },
          actions: [...noted, assign({ kept: ({ event }) => event.replyTo })],
        },
        { actions: [...took] },
      ],
      // A fired delay also sends a message, which tests sending without an event from outside.
      ring: {
        actions: [
          assign({
            rang: ({ context, event: { number, dueMs } }) => [
              ...context.rang,
              [number, dueMs, clerk.now()] as const,
            ],
          }),
          'count',
          'send',
        ],
      },
      heard: {
        actions: assign({ heard: ({ context, event }) => [...context.heard, event.number] }),
      },
      parcel: {
        actions: assign({
          parcels: ({ context: { parcels }, event: { from, number } }) => ({
            ...parcels,
            [from]: [...(parcels[from] ?? []), number],
          }),
        }),
      },
    },
  });
}
