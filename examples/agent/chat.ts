/** The machine of a chat. Its context has the places of messages, and the transcript their text. */
import { defineKind } from 'chartmesh/durable';
import { isDefiniteFailure, type ReplyTo, reply } from 'chartmesh/machine';
import type { DoneActorEvent, ErrorActorEvent } from 'xstate';
import { and, assertEvent, assign, enqueueActions, not, setup } from 'xstate';
import type { Place } from './messages.ts';
import type { Call } from './steps.ts';
import { closeCalls, LONGEST_ANSWER_MS, saveDraft, saveQuestion, think, tool } from './steps.ts';

const MAX_QUEUED = 5;
/** Ends the turn of a model that never stops calling tools. */
const MAX_MESSAGES_OF_TURN = 50;

/** Providers refuse empty messages, so these fill the places that would stay empty. */
const NOTES = {
  stopped: '(stopped)',
  failed: '(The model is unavailable. Please ask again.)',
  tooLong: '(This needs too many tool calls. Please ask for less.)',
  denied: 'The user has not approved this call.',
  cancelled: 'The user has stopped this call.',
  unavailable: 'The tool is unavailable.',
  succeeded: 'The call has succeeded.',
};

interface OpenCall extends Call {
  /** The id of the call's step. */
  readonly id: string;
  readonly position: number;
  /** Set when the step has ended. It becomes the call's result if the step has saved none. */
  readonly outcome?: string;
}

/** `turn` and `position` are the place of the model's latest message. */
interface Context extends Place {
  readonly chat: string;
  /** The first free position of the turn. */
  readonly next: number;
  /** The questions that are not in the transcript yet. */
  readonly queue: readonly { turn: number; text: string }[];
  readonly calls: readonly OpenCall[];
  /** The text for `saveDraft`. */
  readonly draft: string;
  readonly isStopped: boolean;
}

type Event =
  | { type: 'say'; text: string; replyTo?: ReplyTo<number> }
  | ({ type: 'stop'; draft: string } & Place)
  | ({ type: 'approve' } & Place)
  | ({ type: 'deny' } & Place)
  | DoneActorEvent
  | ErrorActorEvent;

const at = ({ chat, turn, position }: Context) => ({ chat, turn, position });
const running = ({ calls }: Context) => calls.filter(({ outcome }) => outcome === undefined);

function outcomeOf(event: DoneActorEvent | ErrorActorEvent): string {
  if (!('error' in event)) return NOTES.succeeded;
  const { error } = event;
  const isRefused = isDefiniteFailure({ event }) && error instanceof Error;
  return isRefused ? error.message.slice(0, 500) : NOTES.unavailable;
}

const machine = setup({
  types: { input: {} as { chat: string }, context: {} as Context, events: {} as Event },
  actors: { saveQuestion, think, saveDraft, tool, closeCalls },
  actions: {
    enqueue: assign(({ context: { queue, turn }, event }) => {
      assertEvent(event, 'say');
      return { queue: [...queue, { turn: (queue.at(-1)?.turn ?? turn) + 1, text: event.text }] };
    }),
    replyWithTurn: reply(({ context }) => context.queue.at(-1)?.turn ?? context.turn),
    dequeue: assign({ queue: ({ context }) => context.queue.slice(1) }),
    beginTurn: assign(({ context }) => ({ turn: context.turn + 1, position: 0, next: 1 })),
    endTurn: assign({ isStopped: false, draft: '' }),
    reserve: assign(({ context: { next } }) => ({ position: next, next: next + 1 })),
    note: assign({ draft: (_, text: string) => text }),
    noteStop: assign(({ context, event }) => {
      assertEvent(event, 'stop');
      const draft = event.position === context.position ? event.draft : '';
      return { isStopped: true, draft: draft.trim() === '' ? NOTES.stopped : draft };
    }),
    openCalls: assign(({ context: { next } }, calls: Call[]) => ({
      calls: calls.map((call, i) => ({ ...call, id: `tool-${next + i}`, position: next + i })),
      next: next + calls.length,
    })),
    startTools: enqueueActions(({ context, enqueue }) => {
      for (const call of context.calls) {
        enqueue.spawnChild('tool', { id: call.id, input: { ...at(context), call } });
      }
    }),
    endTool: enqueueActions(({ context, event, enqueue }) => {
      if (!('actorId' in event)) return;
      const end = (call: OpenCall) =>
        call.id === event.actorId ? { ...call, outcome: outcomeOf(event) } : call;
      enqueue.stopChild(event.actorId);
      enqueue.assign({ calls: context.calls.map(end) });
    }),
    stopTools: enqueueActions(({ context, enqueue }) => {
      for (const { id } of running(context)) enqueue.stopChild(id);
    }),
    clearCalls: assign({ calls: [] }),
  },
  guards: {
    hasRoom: ({ context }) => context.queue.length < MAX_QUEUED,
    hasQuestion: ({ context }) => context.queue.length > 0,
    isStopped: ({ context }) => context.isStopped,
    isTooLong: ({ context }) => context.next >= MAX_MESSAGES_OF_TURN,
    hasNoCalls: ({ context }) => running(context).length === 0,
    hasEffects: ({ context }) => running(context).some((call) => call.needsApproval),
    // A late click must not stop the next turn, or approve a call that the user has not seen.
    isThisTurn: ({ context, event }) => 'turn' in event && event.turn === context.turn,
    isThisMessage: ({ context: { turn, position }, event }) =>
      'turn' in event && event.turn === turn && event.position === position,
    // An approved call may have had its effect despite an error. Then the chat halts.
    isOutcomeKnown: ({ context, event }) =>
      isDefiniteFailure({ event }) ||
      context.calls.some((c) => 'actorId' in event && c.id === event.actorId && !c.needsApproval),
  },
  delays: { approvalTimeout: 86_400_000 },
}).createMachine({
  context: ({ input: { chat } }) => ({
    chat,
    turn: 0,
    position: 0,
    next: 1,
    queue: [],
    calls: [],
    draft: '',
    isStopped: false,
  }),
  initial: 'idle',
  on: { say: { guard: 'hasRoom', actions: ['enqueue', 'replyWithTurn'] } },
  states: {
    idle: { always: { guard: 'hasQuestion', target: 'busy' } },
    busy: {
      entry: 'beginTurn',
      exit: 'endTurn',
      // `stop` only sets a flag, and each state decides whether it may be left.
      on: { stop: { guard: 'isThisTurn', actions: 'noteStop' } },
      initial: 'recording',
      onDone: 'idle',
      states: {
        recording: {
          invoke: {
            id: 'saveQuestion',
            src: 'saveQuestion',
            input: ({ context }) => ({ ...at(context), text: context.queue[0]?.text ?? '' }),
            onDone: { target: 'continuing', actions: 'dequeue' },
          },
        },
        continuing: {
          always: [
            { guard: 'isStopped', target: 'answered' },
            {
              guard: 'isTooLong',
              target: 'interrupting',
              actions: ['reserve', { type: 'note', params: NOTES.tooLong }],
            },
            { target: 'thinking', actions: 'reserve' },
          ],
        },
        thinking: {
          invoke: {
            id: 'think',
            src: 'think',
            input: ({ context }) => at(context),
            onDone: {
              target: 'deciding',
              actions: { type: 'openCalls', params: ({ event }) => event.output },
            },
            onError: { target: 'interrupting', actions: { type: 'note', params: NOTES.failed } },
          },
          always: { guard: 'isStopped', target: 'interrupting' },
        },
        interrupting: {
          invoke: {
            id: 'saveDraft',
            src: 'saveDraft',
            input: ({ context }) => ({ ...at(context), text: context.draft }),
            onDone: {
              target: 'deciding',
              actions: { type: 'openCalls', params: ({ event }) => event.output },
            },
          },
        },
        deciding: {
          always: [
            { guard: 'hasNoCalls', target: 'answered' },
            { guard: 'isStopped', target: 'closing' },
            { guard: 'hasEffects', target: 'approving' },
            { target: 'acting' },
          ],
        },
        approving: {
          on: {
            approve: { guard: 'isThisMessage', target: 'acting' },
            deny: { guard: 'isThisMessage', target: 'closing' },
          },
          after: { approvalTimeout: 'closing' },
          always: { guard: 'isStopped', target: 'closing' },
        },
        acting: {
          entry: 'startTools',
          exit: 'stopTools',
          on: {
            'xstate.done.actor.*': { actions: 'endTool' },
            'xstate.error.actor.*': { guard: 'isOutcomeKnown', actions: 'endTool' },
          },
          always: [
            { guard: 'hasNoCalls', target: 'closing' },
            { guard: and(['isStopped', not('hasEffects')]), target: 'closing' },
          ],
        },
        closing: {
          invoke: {
            id: 'closeCalls',
            src: 'closeCalls',
            input: ({ context }) => {
              const outcome = context.isStopped ? NOTES.cancelled : NOTES.denied;
              return { ...at(context), calls: context.calls.map((call) => ({ outcome, ...call })) };
            },
            onDone: { target: 'continuing', actions: 'clearCalls' },
          },
        },
        answered: { type: 'final' },
      },
    },
  },
});

export const chatKind = defineKind({
  name: 'chats',
  machine,
  input: (chat) => ({ chat }),
  // A stopping node gives its running steps half of this time.
  handOverMs: 2 * LONGEST_ANSWER_MS,
});
