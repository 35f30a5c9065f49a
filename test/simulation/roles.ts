/**
 * The actors of the simulation: one for each kind of behavior (function, async function, machine
 * and server). All reply with the number of the message.
 */
import { sendTo, setup } from 'xstate';
import type { ReplyTo } from '../../src/actors/association/reply-to.ts';
import type { Handler, Server } from '../../src/actors/refs/behavior.ts';
import type { Ref } from '../../src/actors/refs/ref.ts';
import { reply } from '../../src/actors/refs/reply.ts';
import type { Behaviors } from '../../src/actors/running/behaviors.ts';

export const ROLES = ['echo', 'slow', 'machine', 'server'] as const;
export type RoleName = (typeof ROLES)[number];

/** A message. It is an event, so that machines accept it, too. */
export interface Note {
  readonly type: 'note';
  /** The number under which the message is tracked. */
  readonly letter: number;
  /** How long the answer takes, where a behavior can wait. */
  readonly waitMs: number;
  /**
   * A special reaction. With `throws`, the actor fails. With `odd`, its reply cannot be serialized.
   * With `last`, the actor ends.
   */
  readonly twist: 'none' | 'throws' | 'odd' | 'last';
  /** A reference that the actor's node may then send to. */
  readonly ref?: Ref | undefined;
  readonly filler?: Uint8Array | undefined;
}

/** What an actor needs from the process in which it runs. */
export interface Clerk {
  /** Called for each message on arrival. `label`: the input of the actor, if it knows it. */
  took(note: Note, label: number | null): void;
  began(label: number): void;
  /** A wait that freezes and ends with the process, and is dropped when the ask is cancelled. */
  wait(forMs: number, replyTo: ReplyTo | null): Promise<void>;
}

/** The answer to every message, which echoes its number. */
export interface Answer {
  readonly type: 'answer';
  readonly letter: number;
}

type Question = Note & { readonly replyTo?: ReplyTo<Answer> };

export function registerRoles(behaviors: Behaviors, clerk: Clerk): void {
  behaviors.register('echo', echo(clerk));
  behaviors.register('slow', slow(clerk));
  behaviors.register('machine', machine(clerk));
  behaviors.register('server', server(clerk));
}

/** Returns null for a value that is not an `Answer`. */
export function letterOf(answer: unknown): number | null {
  const letter = answer instanceof Object ? Reflect.get(answer, 'letter') : null;
  return typeof letter === 'number' ? letter : null;
}

function answerTo({ letter, twist }: Note): Answer {
  if (twist === 'throws') throw new RangeError('as it was asked to');
  // A function cannot be sent.
  return { type: 'answer', letter, ...(twist === 'odd' ? { odd: () => letter } : {}) };
}

function echo(clerk: Clerk): Handler {
  return (message) => {
    const note = noteIn(message);
    clerk.took(note, null);
    return answerTo(note);
  };
}

function slow(clerk: Clerk): Handler {
  return async (message, replyTo) => {
    const note = noteIn(message);
    clerk.took(note, null);
    if (replyTo) await clerk.wait(note.waitMs, replyTo);
    return answerTo(note);
  };
}

function machine(clerk: Clerk) {
  return setup({
    types: {
      context: {} as { readonly label: number },
      events: {} as Question,
      input: {} as number,
    },
    actions: {
      begin: ({ context }) => clerk.began(context.label),
      take: ({ context, event }) => clerk.took(event, context.label),
      answer: reply(({ event }): Answer => ({ type: 'answer', letter: event.letter })),
      answerLater: sendTo(
        ({ event, self }) => event.replyTo ?? self,
        ({ event: { letter } }): Answer => ({ type: 'answer', letter }),
        { delay: ({ event }) => event.waitMs },
      ),
    },
    guards: {
      isLast: ({ event }) => event.twist === 'last',
      isSlow: ({ event }) => event.waitMs > 0 && event.replyTo !== undefined,
    },
  }).createMachine({
    context: ({ input }) => ({ label: input }),
    entry: 'begin',
    initial: 'open',
    states: {
      open: {
        on: {
          note: [
            { guard: 'isLast', actions: 'take', target: 'closed' },
            { guard: 'isSlow', actions: ['take', 'answerLater'] },
            { actions: ['take', 'answer'] },
          ],
        },
      },
      closed: { type: 'final' },
    },
  });
}

function server(clerk: Clerk): Server<number, unknown, unknown> {
  return {
    init: async (input) => {
      const label = Number(input);
      clerk.began(label);
      await null;
      return label;
    },
    handleCall: async (message, label) => {
      const note = noteIn(message);
      clerk.took(note, label);
      if (note.waitMs > 0) await clerk.wait(note.waitMs, null);
      return [answerTo(note), label];
    },
    handleCast: (message, label) => {
      clerk.took(noteIn(message), label);
      return label;
    },
  };
}

/**
 * Narrows a message to a `Note`, and throws otherwise, because the library must deliver only what
 * was sent.
 */
function noteIn(message: unknown): Note {
  if (isNote(message)) return message;
  throw new Error(`no message of the campaign: ${JSON.stringify(message)}`);
}

function isNote(message: unknown): message is Note {
  return message instanceof Object && Reflect.get(message, 'type') === 'note';
}
