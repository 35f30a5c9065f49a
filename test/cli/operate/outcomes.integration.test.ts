/** `retry`, `repair` and `resolve` say what has become of the entities that they have resumed. */
import { expect, test } from 'vitest';
import { memoryStore } from '../../../src/durable/index.ts';
import { DELAYS_MS, haltedParcels, MIXED } from '../../console/parcels.ts';
import { callProgram } from '../../support/call-program.ts';
import { LocalNode } from '../../support/local-node.ts';
import { openShop } from '../shop.ts';

async function depot(ms: number) {
  const node = await LocalNode.start({
    guestsMayManage: true,
    store: memoryStore(),
    logger: false,
  });
  await haltedParcels(node.cluster, MIXED, ms);
  return (...args: string[]) => callProgram([...args, '--yes'], { CHARTMESH_SEEDS: node.id });
}

test.for(DELAYS_MS)(
  'a bulk `retry` counts those that halt again after %i ms separately',
  async (ms) => {
    const cli = await depot(ms);
    expect((await cli('retry', 'parcels', '--halted')).stdout).toMatch(
      /^10 of 10 entities retried\n {2}6 went on, 4 halted again\n/,
    );
    const { stdout } = await cli('retry', 'parcels', '--halted', '--json');
    expect(JSON.parse(stdout)).toMatchObject({ matched: 4, outcomes: { haltedAgain: 4 } });
  },
);

test.for(DELAYS_MS)(
  '`retry` and `repair` of one entity report its outcome after %i ms',
  async (ms) => {
    const cli = await depot(ms);
    expect((await cli('retry', 'parcels/a1')).stdout).toBe('parcels/a1 is retried\nIt went on.\n');
    // A halt before the reply fails the command, which then prints it as an error.
    for (const args of [
      ['retry', 'parcels/x1'],
      ['repair', 'parcels/x2', '{"input":{"key":"x9"}}'],
    ]) {
      const { stdout, stderr } = await cli(...args);
      expect(stdout + stderr).toMatch(/halted.*no such street/s);
    }
  },
);

test('a plain promise that has not ended is reported as still running', async () => {
  const { cli, orders, provider, stateOf } = await openShop();
  provider.error = '503';
  await orders.get('o').ask({ type: 'pay' });
  await expect.poll(() => stateOf('o')).toHaveProperty('halted');
  provider.hangs = true;
  expect((await cli('retry', 'orders/o')).stdout).toBe(
    'orders/o is retried\nIts work is still running, so the outcome is not known yet.\n',
  );
});
