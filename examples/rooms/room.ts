import { type PresenceEvent, trackPresence } from 'chartmesh/machine';
import { assign, setup } from 'xstate';

type Vote = { by: string; card: number };
type Move = ({ type: 'vote' } & Vote) | { type: 'reveal' } | { type: 'next' };

export const machine = setup({
  types: {
    context: {} as { round: number; online: string[]; votes: Vote[] },
    events: {} as PresenceEvent | (Move & { round: number }),
  },
  delays: { countdown: 60_000 },
  guards: {
    // A retried click can arrive after its round has ended.
    isThisRound: ({ context, event }) => 'round' in event && event.round === context.round,
    allVoted: ({ context: { online, votes } }) =>
      online.length > 1 && online.every((name) => votes.some(({ by }) => by === name)),
  },
  actions: {
    // A vote replaces the player's earlier one, so a double click does no harm.
    play: assign(({ context: { votes }, event }) => {
      if (event.type !== 'vote') return {};
      const { by, card } = event;
      return { votes: [...votes.filter((vote) => vote.by !== by), { by, card }] };
    }),
    clear: assign(({ context }) => ({ round: context.round + 1, votes: [] })),
  },
}).createMachine({
  id: 'poker',
  context: { round: 1, online: [], votes: [] },
  on: { presence: { actions: trackPresence() } },
  initial: 'waiting',
  states: {
    waiting: { on: { vote: { guard: 'isThisRound', target: 'voting', actions: 'play' } } },
    voting: {
      on: {
        vote: { guard: 'isThisRound', actions: 'play' },
        reveal: { guard: 'isThisRound', target: 'revealed' },
      },
      always: { guard: 'allVoted', target: 'revealed' },
      after: { countdown: 'revealed' },
    },
    revealed: { on: { next: { guard: 'isThisRound', target: 'waiting', actions: 'clear' } } },
  },
});
