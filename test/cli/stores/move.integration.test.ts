/** What `move` says before it connects. test/processes/commands/move.test.ts has real databases. */
import { expect, test } from 'vitest';
import { callProgram } from '../../support/call-program.ts';
import { freePort } from '../../support/free-port.ts';

test.each([
  ['?schema=shop', '', true],
  ['?schema=shop', '?schema=parcels', false],
  ['', '', false],
])(
  '`move` from a URL ending in %j to one ending in %j warns that the target lacks the schema: %s',
  async (source, target, isNoted) => {
    const server = `postgres://127.0.0.1:${await freePort()}`;
    const stores = ['--store', `${server}/old${source}`, '--to', `${server}/new${target}`];
    const { stderr } = await callProgram(['move', 'parcels', ...stores]);
    expect(stderr.includes('has the schema "shop", but --to has no ?schema=')).toBe(isNoted);
  },
);
