/** The application's own table of messages. */
import type { ModelMessage } from 'ai';
import type { Pool } from 'pg';
import type { Place, Row } from './messages.ts';

export interface Transcript {
  /** Returns the message that is now at this place. The first write wins. */
  save(chat: string, place: Place, message: ModelMessage): Promise<ModelMessage>;
  /** Returns the rows from a place to the end of `lastTurn`, in order. */
  load(chat: string, from: Place, lastTurn: number): Promise<Row[]>;
}

// The type `jsonb` would refuse a text with U+0000.
const TABLE = `
  create table if not exists messages (
    chat text, turn integer, position integer, message json not null,
    primary key (chat, turn, position)
  )`;
const INSERT = 'insert into messages values ($1, $2, $3, $4) on conflict do nothing';
const WINNER = 'select message from messages where chat = $1 and turn = $2 and position = $3';
const RANGE = `
  select turn, position, message from messages
  where chat = $1 and (turn, position) >= ($2, $3) and turn <= $4 order by turn, position`;

export async function createTable(pool: Pool): Promise<void> {
  // The lock serializes instances that start together.
  await pool.query(`select pg_advisory_xact_lock(1); ${TABLE}`);
}

export function postgresTranscript(pool: Pool): Transcript {
  return {
    async save(chat, { turn, position }, message) {
      const { rowCount } = await pool.query(INSERT, [
        chat,
        turn,
        position,
        JSON.stringify(message),
      ]);
      if (rowCount === 1) return message;
      return (await pool.query(WINNER, [chat, turn, position])).rows[0].message;
    },
    async load(chat, { turn, position }, lastTurn) {
      return (await pool.query<Row>(RANGE, [chat, turn, position, lastTurn])).rows;
    },
  };
}
