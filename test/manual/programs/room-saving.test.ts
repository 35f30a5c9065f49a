/** The recipe "Loading and saving a room", on simulated nodes with a real database. */
import pg from 'pg';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { blockOf } from '../../../harness/manual/blocks.ts';
import { fieldsOf } from '../../../src/fields.ts';
import { rooms } from '../../../src/rooms/index.ts';
import { createSimulation } from '../../../src/testing/index.ts';
import { describePostgres, PostgresServer } from '../../support/postgres-server.ts';
import { load } from './load-source.ts';

const source = blockOf('docs/recipes/rooms.md', '// board.ts');

describePostgres('a room that loads and saves its notes', () => {
  let server: PostgresServer;
  let pool: pg.Pool;
  beforeAll(async () => {
    server = await PostgresServer.start();
    pool = new pg.Pool(server.options);
    await pool.query(/CREATE TABLE.*/.exec(source)?.[0] ?? '');
  });
  afterAll(async () => {
    await pool.end();
    await server.stop();
  });

  /** The room runs on `n1`, and has saved the note `a`. Each query waits for a call of `answer`. */
  async function savedBoard(id: string) {
    const { boardMachine } = await load({ 'board.ts': source });
    const reported = vi.spyOn(console, 'error').mockImplementation(() => {});
    onTestFinished(() => reported.mockRestore());
    const queries: (() => Promise<void>)[] = [];
    const query = (sql: string, values: unknown[]) =>
      new Promise((resolve) => queries.push(async () => resolve(await pool.query(sql, values))));
    const config = { clusterSecret: 'a secret that is long enough for a test' };
    const sim = createSimulation({ seed: 1, nodes: 2, config });
    sim.start();
    await sim.waitForConvergence();
    const options = {
      name: 'boards',
      machine: boardMachine({ query }),
      input: (key: string) => key,
    };
    const serve = (node: string) => rooms(sim.node(node).cluster, options);
    let boards = serve('n1');
    const write = (note: string, text = note) =>
      sim.settle(boards.get(id).ask({ type: 'write', note, text } as never));
    const answer = async (run = queries.shift()) => {
      await run?.();
      await sim.advance(10);
    };
    const work = async () => {
      for (let second = 0; second < 10; second += 1) {
        await answer();
        await sim.advance(1_000);
      }
    };
    const end = async (how: 'kill' | 'stop') => {
      boards = serve('n2');
      if (how === 'kill') sim.kill('n1');
      else await sim.settle(boards.list().then(() => sim.node('n1').cluster.stop()));
      await sim.advance(30_000);
    };
    const stored = async () =>
      (await pool.query('SELECT saved FROM boards WHERE id = $1', [id])).rows[0]?.saved;
    const context = async () =>
      fieldsOf(fieldsOf(await sim.settle(boards.get(id).snapshot())).context);
    await write('a');
    await work();
    return { sim, queries, write, answer, work, end, stored, context };
  }

  test('a kill before a save loses only the unsaved edit', async () => {
    const { write, work, end, stored, context } = await savedBoard('before');
    await write('b');
    expect((await context()).unsaved).toEqual({ b: 'b' });
    await end('kill');
    await write('c');
    await work();
    expect(await stored()).toEqual({ a: 'a', c: 'c' });
  });

  test.for([
    ['never', { a: 'a', c: 'c' }],
    ['before the load', { a: 'a', b: 'b', c: 'c' }],
    ['after the load', { a: 'a', b: 'b', c: 'c' }],
    ['after the next save', { a: 'a', c: 'c' }],
  ] as const)('a kill during a save that arrives %s loses no saved edit', async ([when, notes]) => {
    const { sim, queries, write, answer, work, end, stored, context } = await savedBoard(when);
    await write('b');
    await sim.advance(2_100);
    expect(queries).toHaveLength(1);
    const late = queries.shift();
    await end('kill');
    if (when === 'before the load') await answer(late);
    await write('c');
    await answer();
    if (when === 'after the load') await answer(late);
    await work();
    if (when === 'after the next save') await answer(late);
    expect(await stored()).toEqual(notes);
    const { saved, unsaved } = await context();
    expect([saved, unsaved]).toEqual([notes, {}]);
  });

  test('a kill after a save loses only the edit that arrived during that save', async () => {
    const { sim, write, answer, work, end, stored, context } = await savedBoard('after');
    await write('b');
    await sim.advance(2_100);
    await write('b', 'changed');
    await answer();
    expect((await context()).unsaved).toEqual({ b: 'changed' });
    await end('kill');
    await write('c');
    await work();
    expect(await stored()).toEqual({ a: 'a', b: 'b', c: 'c' });
  });

  test('a deploy during a save loses nothing', async () => {
    const { sim, write, work, end, stored } = await savedBoard('deploy');
    await write('b');
    await sim.advance(2_100);
    await write('c');
    await end('stop');
    await work();
    expect(await stored()).toEqual({ a: 'a', b: 'b', c: 'c' });
  });
});
