import { setImmediate as turn } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, test } from 'vitest';
import { Fifo } from '../../src/support/fifo.ts';

test('`Fifo` keeps no reference to a removed item', async () => {
  const fifo = new Fifo<object>();
  fifo.push({ name: 'left' });
  fifo.push({ name: 'waits' });
  const left = new WeakRef(fifo.shift() ?? {});
  await turn();
  setFlagsFromString('--expose-gc');
  runInNewContext('gc')();
  expect([left.deref(), fifo.take()]).toEqual([undefined, [{ name: 'waits' }]]);
});
