/**
 * The types of `chartmesh/machine`. Each marked line must not compile, and all others must. Nothing
 * here runs. The file adds to `Kinds`, so it is compiled alone, against the installed package.
 */
import { askEntity, cron, entity, now, type ReplyTo, reply, step } from 'chartmesh/machine';
import { assign, fromPromise, sendTo, setup } from 'xstate';

type IsSame<A, B> =
  (<T>() => T extends A ? 1 : 2) extends <T>() => T extends B ? 1 : 2 ? true : false;
declare function typeOf<T>(value: T): {
  is<A>(...wrong: IsSame<A, T> extends true ? [] : [0]): void;
};

type RoomEvent =
  | { type: 'book'; guest: string; nights: number; replyTo?: ReplyTo<{ cents: number }> }
  | { type: 'leave'; guest: string };
type GuestEvent = { type: 'count'; replyTo?: ReplyTo<number> };

declare module 'chartmesh/machine' {
  interface Kinds {
    rooms: RoomEvent;
    guests: GuestEvent;
  }
}

const tax = step(async ({ input }: { input: { cents: number } }) => input.cents / 10);
const guest = setup({
  types: { context: {} as { room: ReturnType<typeof entity<'rooms'>> }, events: {} as GuestEvent },
  actors: { tax, book: askEntity('rooms', 'book') },
  actions: {
    mail: ({ key }) => typeOf(key).is<string | undefined>(),
    move: assign({ room: entity('rooms', '12') }),
    late: assign({ room: ({ self }) => entity('rooms', now(self).toFixed()) }),
    leave: sendTo(({ context }) => context.room, { type: 'leave', guest: 'ann' }),
  },
  delays: { morning: cron('0 8 * * *', 'UTC'), rest: ({ self }) => now(self) % 1_000 },
});

guest.createStateConfig({
  invoke: {
    src: 'tax',
    input: { cents: 1 },
    onDone: { actions: ({ event }) => typeOf(event.output).is<number>() },
  },
});
guest.createStateConfig({
  invoke: {
    src: 'book',
    input: { key: '12', payload: { guest: 'ann', nights: 1 } },
    onDone: { actions: ({ event }) => typeOf(event.output).is<{ cents: number }>() },
  },
});

// @ts-expect-error the step takes a number
guest.createStateConfig({ invoke: { src: 'tax', input: { cents: '1' } } });
// @ts-expect-error the step needs an input
guest.createStateConfig({ invoke: { src: 'tax' } });
// @ts-expect-error the event needs `nights`
guest.createStateConfig({ invoke: { src: 'book', input: { key: '1', payload: { guest: 'a' } } } });
// @ts-expect-error no such option
step(async () => {}, { attempts: 3 });
// @ts-expect-error no such kind
askEntity('room', 'book');
// @ts-expect-error the event of another kind
askEntity('rooms', 'count');
// @ts-expect-error no such kind
entity('room', '12');
// @ts-expect-error a field is missing
sendTo(entity('rooms', '12'), { type: 'leave' });
// @ts-expect-error the event of another kind
sendTo(() => entity('rooms', '12'), { type: 'count' });
// @ts-expect-error the time zone does not default to that of the process
cron('0 3 * * *');

const machine = guest.createMachine({ context: { room: entity('rooms', '1') } });
machine.provide({ actors: { book: fromPromise(async () => ({ cents: 1 })) } });
// @ts-expect-error a stub with the wrong result type
machine.provide({ actors: { book: fromPromise(async () => 'yes') } });

// Two kinds may name each other.
setup({ actors: { count: askEntity('guests', 'count') } });
setup({ types: { events: {} as GuestEvent } }).createMachine({
  entry: sendTo(() => entity('rooms', '12'), { type: 'leave', guest: 'ann' }),
  // @ts-expect-error the result is a number
  on: { count: { actions: reply(() => 'one') } },
});
