/** A command that does nothing says so, and keeps its exit code unless it is `--strict`. */
import { expect, test } from 'vitest';
import { openShop } from '../shop.ts';

test.each([
  [['send', 'orders/open', 'shipp'], 'orders/open has dropped the event'],
  [['send', 'orders/open', 'package.json'], "write '@package.json'"],
  [['send', 'orders/sent', 'pay'], 'orders/sent has finished, and takes no events'],
  [['send', 'clerk', 'ship'], 'clerk takes no event "ship" in the state open'],
  [['ls', 'entities', '--state', 'payed'], 'The states are open, charging, paid, sent.'],
])(
  'the command %j, which has no effect, prints a warning, and fails only with `--strict`',
  async (args, warning) => {
    const { cli, orders, stateOf, node, provider } = await openShop();
    node.cluster.actors.behaviors.register('order', provider.machine);
    await node.cluster.actors.register('clerk', await node.cluster.actors.spawn('order'));
    await orders.get('open').ask({ type: 'order:note' });
    await orders.get('sent').ask({ type: 'pay' });
    await expect.poll(() => stateOf('sent')).toMatchObject({ value: 'paid' });
    await orders.get('sent').ask({ type: 'ship' });

    const stderr = expect.stringContaining(warning);
    expect(await cli(...args)).toMatchObject({ code: 0, stderr });
    expect(await cli(...args, '--strict')).toMatchObject({ code: 1, stderr });
  },
);

test('`send` warns if the first event for a key has no transition, and is silent for a handled event', async () => {
  const { cli } = await openShop();
  expect((await cli('send', 'orders/o-1', 'shipp')).stderr).toContain(
    'orders/o-1 has dropped the event',
  );
  const quiet = { code: 0, stdout: '', stderr: '' };
  expect(await cli('send', 'orders/o-2', 'order:note', '--strict')).toEqual(quiet);
  expect(await cli('ls', 'entities', '--state', 'sent', '--strict', '--json')).toEqual(quiet);
});
