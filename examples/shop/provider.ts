/**
 * A stand-in for a payment provider, in memory. Like a real one, it acts once for each key, and
 * reports the outcome of a charge to a webhook until the shop has taken it.
 */
import { hash } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import * as v from 'valibot';
import { HttpError, listen, type Request } from './http.ts';

/** Each try goes to the next process of the shop. Together they last for ten minutes. */
const WEBHOOK_TRIES = 2_400;
const WEBHOOK_PAUSE_MS = 250;

const Bill = v.object({ order: v.string(), cents: v.number() });
const Parcel = v.object({ order: v.string(), extra: v.string() });

export interface Charge {
  readonly id: string;
  readonly order: string;
  readonly cents: number;
  readonly ok: boolean;
  /** How often the shop has asked for it. */
  calls: number;
}

/**
 * `shops` are the URLs of the shop's processes. A charge is made at once, and the shop hears of it
 * when `delay` has resolved. The first charge of an order whose id ends in `-declined` fails.
 */
export async function startProvider(shops: readonly string[], delay = async (_: Charge) => {}) {
  const charges = new Map<string, Charge>();
  /** The refunded cents, by order. */
  const refunds = new Map<string, number>();
  const parcels = new Set<string>();
  /** The orders whose parcels are refused. */
  const undeliverable = new Set<string>();
  const closed = new AbortController();

  const report = async ({ id, order, ok }: Charge) => {
    const body = JSON.stringify({ id, order, ok });
    const request = { method: 'POST', headers: { 'x-user': 'provider' }, body };
    for (let tries = 0; tries < WEBHOOK_TRIES && !closed.signal.aborted; tries += 1) {
      const url = `${shops[tries % shops.length]}/webhook`;
      if ((await fetch(url, request).catch(() => null))?.ok) return;
      await pause(WEBHOOK_PAUSE_MS);
    }
    if (!closed.signal.aborted) console.error(`The shop has not taken the payment ${id}`);
  };

  const charge = async ({ body, header }: Request) => {
    const { order, cents } = v.parse(Bill, body);
    const key = v.parse(v.string(), header('idempotency-key'));
    const isFirst = ![...charges.values()].some((each) => each.order === order);
    // A charge that arrives after its refund takes nothing.
    const ok = !refunds.has(order) && !(isFirst && order.endsWith('-declined'));
    const made = charges.get(key) ?? { id: hash('sha256', key), order, cents, ok, calls: 0 };
    charges.set(key, made);
    made.calls += 1;
    await delay(made);
    // A real provider stores its pending webhooks. This one may be killed with the shop, so it
    // answers only after the webhook. Until then, a restarted shop repeats the call.
    await report(made);
  };

  const server = await listen(0, {
    'POST /charge': charge,
    'POST /refund': async ({ body }) => {
      const { order, cents } = v.parse(Bill, body);
      refunds.set(order, cents);
    },
    'POST /dispatch': async ({ body }) => {
      const { order, extra } = v.parse(Parcel, body);
      if (undeliverable.has(order)) throw new HttpError(422, 'the address is unknown');
      parcels.add(`${order} ${extra}`);
    },
    'POST /remind': async ({ body }) => console.log('A reminder is mailed:', body),
    'POST /report': async () => console.log('The report is mailed.'),
  });
  const close = () => {
    closed.abort();
    return server.close();
  };
  return { url: server.url, charges, refunds, parcels, undeliverable, close };
}
