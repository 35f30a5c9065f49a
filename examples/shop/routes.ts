/** What customers, staff and the provider can do over HTTP. */

import type { Exposed } from 'chartmesh/client';
import {
  type EntitiesOf,
  EntityError,
  type EntityErrorReason,
  InvalidEntityOptionError,
  type SortedPage,
} from 'chartmesh/durable';
import * as v from 'valibot';
import type { Database, writeInvoice } from './database.ts';
import { EXTRA_NAMES } from './extras.ts';
import { HttpError, type Request, type Routes } from './http.ts';
import type { orderKind, showKind } from './kinds.ts';
import { sum } from './show.ts';

type Orders = EntitiesOf<typeof orderKind>;

/** The orders of either version, as far as they do not depend on the names of states. */
export interface Release {
  readonly orders: Pick<Orders, 'started' | 'forget' | 'retry' | 'deadLetters'> & {
    get(key: string): Pick<ReturnType<Orders['get']>, 'ask' | 'post'> & {
      snapshot(): Promise<{ readonly context: { readonly customer: string } } | undefined>;
      history(page: { after: number | undefined }): Promise<unknown>;
    };
    create(...call: Parameters<Orders['create']>): Promise<unknown>;
    list(query: SortedQuery): Promise<readonly { readonly key: string }[]>;
    list(query: ListQuery): Promise<readonly { readonly key: string }[]>;
    feed(name: 'invoices', handle: typeof writeInvoice): unknown;
  };
  /** The same orders, with the rules for browsers. */
  readonly exposed: Exposed;
  countUnpaid(): Promise<number>;
}

type ListQuery = Omit<NonNullable<Parameters<Orders['list']>[0]>, 'in'> & { in?: 'charging' };
type SortedQuery = SortedPage<'placed'> & { where: { customer: string } };

export const Id = v.pipe(v.string(), v.regex(/^[a-z\d][\w-]{0,63}$/i));
const Count = v.pipe(v.number(), v.integer(), v.minValue(1), v.maxValue(100_000));
const NewShow = v.object({ capacity: Count, centsPerSeat: Count });
const Extras = v.pipe(
  v.array(v.picklist(EXTRA_NAMES)),
  v.check((names) => new Set(names).size === names.length, 'an extra is listed twice'),
);
export const NewOrder = v.object({
  show: Id,
  seats: v.pipe(Count, v.maxValue(20)),
  extras: v.optional(Extras, []),
});
const Wish = v.object({ type: v.picklist(['pay', 'cancel', 'refund']) });
const Payment = v.object({ id: Id, order: Id, ok: v.boolean() });

export function routesOf(
  { orders, countUnpaid }: Release,
  shows: EntitiesOf<typeof showKind>,
  database: Database,
): Routes {
  const ownOrder = async (id: string, user: string) => {
    const state = await orders.get(id).snapshot();
    if (state?.context.customer !== user) throw new HttpError(404, 'not_found');
    return state;
  };

  return {
    'GET /shows/:id': as('customer', async ({ id }) => {
      const { context } = (await shows.get(id).snapshot()) ?? {};
      if (context === undefined) throw new HttpError(404, 'not_found');
      const free = context.capacity - sum(context.held) - sum(context.sold);
      return { free, centsPerSeat: context.centsPerSeat };
    }),
    'PUT /orders/:id': as('customer', async ({ id, body }, customer) => {
      await orders.create(id, { ...v.parse(NewOrder, body), id, customer }, { by: customer });
    }),
    'GET /orders': as('customer', ({ query }, customer) =>
      orders.list({
        where: { customer },
        sort: 'placed',
        descending: true,
        after: query.get('after') ?? undefined,
        limit: v.parse(Count, Number(query.get('limit') ?? 100)),
      }),
    ),
    'GET /orders/:id': as('customer', ({ id }, customer) => ownOrder(id, customer)),
    'POST /orders/:id/events': as('customer', async ({ id, body, header }, by) => {
      await ownOrder(id, by);
      // With a key, the customer can repeat a request whose answer was lost.
      const key = header('idempotency-key');
      await orders.get(id).ask(v.parse(Wish, body), { by, once: key && `customer ${key}` });
    }),

    // The provider repeats its message until it gets an answer. The row keeps out the repetitions.
    'POST /webhook': as('provider', async ({ body }, by) => {
      const payment = v.parse(Payment, body);
      const settled = { type: 'settled', ok: payment.ok } as const;
      await database.addPayment(payment, (tx) =>
        orders.get(payment.order).post(settled, { tx, by }),
      );
    }),

    'PUT /admin/shows/:id': as('admin', async ({ id, body }) => {
      await shows.create(id, v.parse(NewShow, body));
    }),
    'GET /admin/shows/:id': as('admin', async ({ id }) => (await shows.get(id).snapshot()) ?? null),
    'GET /admin/invoices': as('admin', () => database.invoices()),
    'GET /admin/overview': as('admin', async () => ({
      unpaid: await countUnpaid(),
      slow: await orders.list({ in: 'charging', olderThanMs: 60_000 }),
      halted: await orders.list({ status: 'halted' }),
      refused: await orders.deadLetters(),
    })),
    'GET /admin/orders/:id/history': as('admin', ({ id, query }) =>
      orders.get(id).history({ after: Number(query.get('after')) || undefined }),
    ),
    'POST /admin/orders/:id/retry': as('admin', ({ id }) => orders.retry(id)),
    // Erases a page of the customer's finished orders, with their history. Invoices stay.
    'DELETE /admin/customers/:id/orders': as('admin', async ({ id }) => {
      const finished = await orders.list({ where: { customer: id }, status: 'done' });
      for (const { key } of finished) await orders.forget(key);
      return { forgotten: finished.length };
    }),
  };
}

/** In place of a login, the shop believes the header `x-user`. Never do so outside an example. */
function as(
  role: 'customer' | 'provider' | 'admin',
  route: (request: Request, user: string) => Promise<unknown>,
): Routes[string] {
  return async (request) => {
    const user = request.header('x-user');
    if (!v.is(Id, user)) throw new HttpError(401, 'name yourself in the header x-user');
    if (role !== 'customer' && user !== role) throw new HttpError(403, `only for ${role}`);
    return route(request, user).catch((error) => Promise.reject(httpErrorOf(error)));
  };
}

const STATUS: Partial<Record<EntityErrorReason, number>> = {
  not_found: 404,
  exists: 409,
  finished: 409,
  no_transition: 409,
  once_conflict: 409,
  not_served: 503,
  outdated: 503,
  overloaded: 503,
  stopped: 503,
  timeout: 503,
};

function httpErrorOf(error: unknown): unknown {
  if (v.isValiError(error) || error instanceof InvalidEntityOptionError) {
    return new HttpError(400, error.message);
  }
  const status = error instanceof EntityError && STATUS[error.reason];
  return status ? new HttpError(status, error.reason) : error;
}
