/**
 * The types of posts. Each marked line must not compile, and all others must. Nothing here runs.
 */
import { Cluster } from 'chartmesh';
import { defineKind, entities, type Transaction } from 'chartmesh/durable';
import { setup } from 'xstate';

// The shapes of a client and a pool of `pg`, whose types are not installed in the project that
// compiles this file.
declare const client: { query<TRow>(text: string, values?: unknown[]): Promise<{ rows: TRow[] }> };
declare const pool: typeof client & { readonly totalCount: number };
declare const ofFeed: Transaction;
declare const database: { prepare(sql: string): { run(...values: string[]): void } };

const machine = setup({
  types: {
    input: {} as { beds: number },
    events: {} as { type: 'leave' } | { type: 'book'; nights: number },
  },
}).createMachine({});
const rooms = entities(Cluster, defineKind({ name: 'rooms', machine }));
const room = rooms.get('12');

rooms.create('12', { beds: 2 }, { tx: client, by: 'ann' });
room.post({ type: 'leave' });
room.post({ type: 'book', nights: 2 }, { tx: client, once: 'b-1', by: 'ann', timeoutMs: 500 });
room.post({ type: 'leave' }, { tx: database });
room.post({ type: 'leave' }, { tx: ofFeed });
// @ts-expect-error a pool has no transaction
room.post({ type: 'leave' }, { tx: pool });
// @ts-expect-error the same for a creation
rooms.create('12', { beds: 2 }, { tx: pool });
// @ts-expect-error a creation is deduplicated by its key
rooms.create('12', { beds: 2 }, { once: 'c-1' });
// @ts-expect-error the reply to an ask would come only after the commit
room.ask({ type: 'leave' }, { tx: client });
// @ts-expect-error a field has the wrong type
room.post({ type: 'book', nights: 'two' });
// @ts-expect-error no such event
room.post({ type: 'stay' });
// @ts-expect-error `by` is a string
room.post({ type: 'leave' }, { by: { id: 'ann' } });

rooms.resend({ ids: (await rooms.deadLetters({ key: '12' })).map(({ id }) => id) });
rooms.discard({ all: true });
// @ts-expect-error discarding all dead letters must be explicit
rooms.discard({});
