/** The one client of the page, and the list of the customer's orders. */
import { connect } from 'chartmesh/client';
import { useEffect, useState } from 'react';
import type { Api } from '../api.ts';

/** Each order is watched live, and a page can watch at most 100 entities. */
const PAGE_SIZE = 10;

export const user = new URLSearchParams(location.search).get('user') ?? 'ann';
const headers = () => ({ 'x-user': encodeURIComponent(user) });

export const client = connect<Api>('/api', { headers });

/** Lists a page of orders, and does so again for each new `page` object and every 3 seconds. */
export function useOrders(page: { after?: string }) {
  const [list, setList] = useState<{ keys?: string[]; older?: string | undefined }>({});
  const [hasFailed, setFailed] = useState(false);
  useEffect(() => {
    let isCurrent = true;
    const url = `/orders?${new URLSearchParams({ ...page, limit: `${PAGE_SIZE + 1}` })}`;
    const load = async () => {
      if (!isCurrent) return;
      const request = { headers: headers(), signal: AbortSignal.timeout(10_000) };
      const orders: { key: string; cursor: string }[] | null = await fetch(url, request)
        .then((response) => (response.ok ? response.json() : null))
        .catch(() => null);
      if (!isCurrent) return;
      // A list is not live, so only polling finds an order from another device.
      setTimeout(load, 3_000);
      setFailed(!orders);
      if (!orders) return;
      const keys = orders.slice(0, PAGE_SIZE).map(({ key }) => key);
      setList({ keys, older: orders[PAGE_SIZE] && orders[PAGE_SIZE - 1]?.cursor });
    };
    void load();
    return () => {
      isCurrent = false;
    };
  }, [page]);
  return { ...list, hasFailed };
}

export const euros = (cents: number) =>
  (cents / 100).toLocaleString('en', { style: 'currency', currency: 'EUR' });

export const seatsText = (seats: number) => (seats === 1 ? '1 seat' : `${seats} seats`);
