/** Halted entities, with their history notes, edge ids and stored trace contexts. */
import { expect, test } from 'vitest';
import { describeStores } from './mixed-cluster.ts';
import { describeDeploys, isSince } from './release.ts';
import {
  bodyOf,
  haltPayment,
  paymentAt,
  type WorkflowsApp,
  workflowsProgram,
} from './workflows.ts';

const TRACEPARENT = /00-[\da-f]{32}-[\da-f]{16}-01/g;

const historyOf = (app: WorkflowsApp, key: string, page = {}) =>
  app.call(({ payments }, id, given) => payments.get(id).history(given), key, page);

const expectPaid = (app: WorkflowsApp, key: string) =>
  expect.poll(() => paymentAt(app, key)).toMatchObject({ value: 'paid' });

describeDeploys('halted entities and their histories', '0.2.0', (from, to) => {
  const hasNotes = isSince('0.3.0', from);

  describeStores((openCluster) => {
    test('the history is unchanged, and continues after `retry` and `resolve`', async () => {
      const site = await openCluster();
      const first = await site.startApp(from, 'a', workflowsProgram);
      await first.run(({ startTracing }) => startTracing());
      for (const key of ['noted', 'retried', 'resolved']) await haltPayment(first, key);
      await first.call(({ accept }) => accept());
      await first.call(
        ({ payments }, by) => payments.retry('noted', by),
        hasNotes ? { by: 'ada' } : {},
      );
      await expectPaid(first, 'noted');
      const page = hasNotes ? { notes: true } : {};
      const written = await historyOf(first, 'noted', page);
      expect(written.at(-1)?.notes?.length).toBe(hasNotes ? 2 : undefined);
      // The step and the delay each have a trace context.
      const body = (await bodyOf(site, 'payments', 'retried')).toString('latin1');
      expect(body.match(TRACEPARENT)?.length).toBe(hasNotes ? 2 : undefined);
      await first.kill();

      const next = await site.startApp(to, 'a', workflowsProgram, { replaces: first });
      expect(await historyOf(next, 'noted', page)).toEqual(written);
      expect(await paymentAt(next, 'retried')).toMatchObject({
        value: 'charging',
        halted: expect.stringContaining('no answer'),
      });
      await next.call(({ accept }) => accept());
      expect(await next.call(({ payments }) => payments.retry('retried', {}))).toBe(true);
      await expectPaid(next, 'retried');
      const edgeCounts = await next.call(async ({ payments }) => {
        const entries = await payments.get('retried').history({ notes: true });
        return entries.map(
          ({ seq, to, edgeIds }) => `${seq} ${to} ${edgeIds?.length ?? 'unknown'}`,
        );
      });
      expect(edgeCounts).toEqual(
        isSince('0.4.0', from)
          ? ['1 open 0', '2 charging 1', '3 paid 1']
          : ['1 open unknown', '2 charging unknown', '3 paid 1'],
      );

      await next.call(({ payments }) =>
        payments.resolve('resolved', 'charge', { output: undefined }, { by: 'bob' }),
      );
      expect((await historyOf(next, 'resolved', { notes: true })).at(-1)).toMatchObject({
        to: 'paid',
        notes: [...(hasNotes ? [{ type: 'halted' }] : []), { type: 'resolved', by: 'bob' }],
      });
    });
  });
});
