import { describe, expect, test } from 'vitest';
import { shop, WITH_STORE } from './default-log.fixtures.ts';

const orders = (count: number) => Array.from({ length: count }, (_, n) => `orders/o-${n}`);

describe('in the default log, a flood of errors', () => {
  const heads = (lines: readonly string[]) => lines.map((line) => line.split(/:| is /, 1)[0]);

  test('is cut off after 8 entities and then summarized by a count, while other codes and kinds are still printed', async () => {
    const { sim, lines, send } = await shop();
    await send(orders(20), { type: 'pay' });
    expect(lines.splice(0)).toHaveLength(8);
    await send(['refunds/r-1'], { type: 'pay' });
    await send(['orders/other'], { type: 'settled' });
    expect(heads(lines.splice(0))).toEqual([
      'chartmesh [ENTITY_HALTED] entity refunds/r-1',
      'chartmesh [ENTITY_FAILED_NO_TRANSITION] entity orders/other',
    ]);
    await sim.advance(10_000);
    expect(lines.splice(0)).toEqual([
      'chartmesh [ENTITY_HALTED] orders: 12 more reports suppressed',
    ]);
    await send(['orders/later'], { type: 'pay' });
    expect(heads(lines)).toEqual(['chartmesh [ENTITY_HALTED] entity orders/later']);
  });
});

describe('the default log prints nothing', () => {
  test('for healthy nodes during a start, a rolling deploy and a stop', async () => {
    const { sim, lines, send } = await shop({ nodes: 2, config: WITH_STORE });
    for (const name of ['n1', 'n2']) {
      await send(orders(4), { type: 'work' });
      await sim.settle(sim.node(name).cluster.stop());
      sim.kill(name);
      sim.start(name);
      await sim.advance(3_000);
    }
    await sim.settle(Promise.all(['n1', 'n2'].map((name) => sim.node(name).cluster.stop())));
    expect(lines).toEqual([]);
  });
});
