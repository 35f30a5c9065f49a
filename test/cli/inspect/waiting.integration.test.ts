/** What the commands say about an order that waits for a halted entity. */
import { describe, expect, test } from 'vitest';
import { sqliteStore } from '../../../src/durable/index.ts';
import { callProgram } from '../../support/call-program.ts';
import { newFile } from '../../support/sqlite.ts';
import { blockedOrder, steady } from '../composed.ts';

const CAUSE = '503\ufffd[31m for token=[hidden]';
const ORDER = [
  'orders/a  waiting for N s',
  `blocked by carriers/a, which is halted: ${CAUSE}`,
  'runs: next',
  'next: waits for its child shipments/a',
  '  shipments/a  waiting for N s',
  '  next: waits for the answer of carriers/a',
  `    carriers/a  booking for N s; halted: ${CAUSE}`,
  '    book: halted after attempt 2; idempotency key: carriers/a/KEY',
];
const CARRIER = [
  'carriers/a  booking for N s',
  `halted: ${CAUSE}`,
  'runs after a retry: book',
  'book: halted after attempt 2; idempotency key: carriers/a/KEY',
  'for its history, run: chartmesh history carriers/a',
  `N s ago: halted: ${CAUSE}`,
  'the following commands need nodes with `guestsMayManage: true`',
  'to try again: chartmesh retry carriers/a',
  'if you know the outcome: chartmesh resolve carriers/a book --output JSON, or --error TEXT',
  "  to avoid resolving a later call by mistake, add: --idempotency-key 'carriers/a/KEY'",
];

async function expectExplained(cli: (...args: string[]) => ReturnType<typeof callProgram>) {
  const show = async (entity: string) => steady((await cli('show', entity)).stdout);
  expect((await show('orders/a')).slice(0, ORDER.length)).toEqual(ORDER);
  expect(await show('shipments/a')).toContain('parent: orders/a');
  expect((await show('carriers/a')).filter((line) => CARRIER.includes(line))).toEqual(CARRIER);
  expect(JSON.parse((await cli('show', 'orders/a', '--json')).stdout)).toMatchObject({
    work: [{ id: 'next', isChild: true, awaited: { status: 'active', state: 'waiting' } }],
    blockers: [{ entity: 'carriers/a', status: 'halted' }],
  });
  expect(steady((await cli('history', 'carriers/a')).stdout).at(-1)).toBe(
    `     TIME  (halted)  ${CAUSE}`,
  );
  expect((await cli('ls', 'entities', 'orders', '--halted')).stderr).toContain(
    'chartmesh: other kinds have halted entities: 1 of carriers\n',
  );
}

test("`show` traces a blocked entity through its child and the child's request to the halted step", async () => {
  await expectExplained((await blockedOrder()).cli);
});

describe('while no node runs', () => {
  test('`show` reads the store to trace a blocked entity to the halted step', async () => {
    const file = newFile();
    const { node } = await blockedOrder({ store: sqliteStore(file) });
    await node.cluster.stop();
    await expectExplained((...args) => callProgram([...args, '--store', file]));
  });
});

test('`doctor` does not say that a halted step is retried, and names the other remedies', async () => {
  const { stdout } = await (await blockedOrder()).cli('doctor');
  expect(stdout).toContain('carriers: 1 halted');
  expect(stdout).not.toContain('failed attempt');
  expect(stdout).not.toContain('is retried');
  expect(stdout).toContain(
    '  If a retry cannot succeed, as after an `atMostOnce` call, end the step with `chartmesh resolve`, or cancel with `chartmesh retry --event`.\n',
  );
});
