/** The kinds of the shop. This module starts nothing, so tests and tools can import it. */
import { defineKind } from 'chartmesh/durable';
import * as v from 'valibot';
import { order } from './order.ts';
import { report } from './report.ts';
import { shipment } from './shipment.ts';
import { show } from './show.ts';

export const KEEP_HISTORY_MS = 90 * 86_400_000;

export const OrderEvents = v.variant('type', [
  v.object({ type: v.literal('pay') }),
  v.object({ type: v.literal('cancel') }),
  v.object({ type: v.literal('refund') }),
  v.object({ type: v.literal('settled'), ok: v.boolean() }),
]);

export const orderKind = defineKind({
  name: 'orders',
  machine: order,
  schema: OrderEvents,
  index: { customer: ({ context }) => context.customer },
  sort: { placed: { by: ({ context }) => context.placedAt, within: 'customer' } },
  history: { keepMs: KEEP_HISTORY_MS },
  feeds: ['invoices'],
});

export const shipmentKind = defineKind({
  name: 'shipments',
  machine: shipment,
  history: { keepMs: KEEP_HISTORY_MS },
  forgetAfterMs: KEEP_HISTORY_MS,
});

export const showKind = defineKind({ name: 'shows', machine: show });

/** One entity of the whole cluster, which begins by itself. */
export const reportKind = defineKind({ name: 'reports', machine: report, keepAwake: ['nightly'] });
