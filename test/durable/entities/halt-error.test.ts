/** A halt whose error quotes a secret: the column is redacted, and the record keeps the error. */
import { expect, test } from 'vitest';
import { assign } from 'xstate';
import { defineKind } from '../../../src/durable/index.ts';
import { EnvelopeCodec } from '../../../src/durable/record/envelope.ts';
import { wholeError } from '../../../src/durable/record/halt-error.ts';
import { step } from '../../../src/machine.ts';
import { KindNode, machineWith } from './kind-node.ts';

test('after a crash, the snapshot and the cause of a StepError have the whole error', async () => {
  const pay = step(() => Promise.reject(new Error('DE8937 is closed')), { atMostOnce: true });
  const kindWith = (handling: object) => {
    const invoke = { id: 'pay', src: 'pay', ...handling };
    const config = { context: { iban: 'DE8937' }, invoke, on: { go: { actions: () => {} } } };
    return defineKind({ name: 'loans', machine: machineWith({ pay }, config) });
  };
  const keep = assign({ cause: ({ event }) => String(event.error.cause) });
  const [old, next] = [kindWith({}), kindWith({ onError: { actions: keep } })];
  const site = await KindNode.start([old]);
  await site.create(old, 'l');
  await site.sim.advance(1_000);
  site.kinds = [next];
  await site.crash();
  expect((await site.snapshot(next, 'l')).halted).toContain('DE8937 is closed');
  await site.sim.settle(site.of(next).retry('l', { event: { type: 'go' } }));
  await site.sim.advance(1_000);
  expect((await site.snapshot(next, 'l')).context.cause).toContain('DE8937 is closed');
});

test('the unredacted error in a record is used only while the error column still contains its redacted form', () => {
  const { haltError } = new EnvelopeCodec().read(
    Buffer.from(
      'nQIBwMKhYQHAxAEB1AAA1AAA1AAA1AAAgqhyZWRhY3RlZKtubyBbaGlkZGVuXaV3aG9sZalubyBERTg5Mzc=',
      'base64',
    ),
  );
  expect(wholeError('no [hidden]', haltError)).toBe('no DE8937');
  expect(wholeError('written by 0.3.0', haltError)).toBe('written by 0.3.0');
  expect(wholeError(null, haltError)).toBeNull();
});
