import {
  type AnyActorLogic,
  type AnyActorRef,
  assign,
  createMachine,
  type MachineContext,
  sendTo,
  setup,
} from 'xstate';
import { askEntity, entity, reply } from '../../../src/machine.ts';
import { EntityNodes, fail, keepError, keepOutput } from './entity-nodes.ts';

/** These tests name any kind and key, whatever other files add to `Kinds`. */
export const ask = askEntity as (kind: string, type: string, options?: unknown) => AnyActorLogic;
export const at = entity as (kind: string, key: unknown) => AnyActorRef;

const note = assign({ seen: ({ context, event }) => `${context.seen} ${event.n}`.trim() });

export const desk = createMachine({
  context: { seen: '' } as MachineContext,
  initial: 'open',
  states: {
    open: {
      on: {
        note: { actions: note },
        count: { actions: [note, reply(({ context }) => context.seen)] },
        later: { actions: assign({ asker: ({ event }) => event.replyTo }) },
        answer: { actions: sendTo(({ context }) => context.asker, { type: 'at last' }) },
        pass: {
          actions: sendTo(at('desks', 'other'), ({ event }) => ({
            type: 'unknown',
            replyTo: Reflect.get(event, 'replyTo'),
          })),
        },
        bad: { actions: assign(fail) },
        odd: { actions: reply(() => () => {}) },
        close: 'closed',
      },
    },
    closed: { type: 'final' },
  },
});

export function clerkOf(question: AnyActorLogic, handlesErrors = true) {
  return setup({ actors: { question } }).createMachine({
    context: { result: undefined },
    initial: 'idle',
    states: {
      idle: { on: { go: 'asking' } },
      asking: {
        invoke: {
          id: 'q',
          src: 'question',
          input: ({ event }) => ({ key: 'd', payload: { n: 1 }, ...event.input }),
          onDone: { target: 'idle', actions: keepOutput },
          ...(handlesErrors && { onError: { target: 'idle', actions: keepError } }),
        },
        on: { cancel: 'idle' },
      },
    },
  } as Parameters<typeof createMachine>[0] as never);
}

export async function startClerk(clerk: (lives: number) => AnyActorLogic, nodes = 1) {
  const site = await EntityNodes.start(
    ({ lives }) => [
      { name: 'desks', machine: desk },
      { name: 'clerks', machine: clerk(lives) },
    ],
    nodes,
  );
  const tell = async (to: string, type: string, fields = {}) => {
    const [kind = '', key = ''] = to.split('/');
    await site.sim.settle(site.get(kind, key).ask({ type, ...fields }));
    await site.sim.advance(1_000);
  };
  const result = async () => Reflect.get((await site.context('clerks', 'c')) ?? {}, 'result');
  const state = () => site.sim.settle(site.get('clerks', 'c').snapshot());
  return { site, tell, result, state };
}
