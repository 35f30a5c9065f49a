/** The one client of the page, and the list of the customer's orders. */
import { connect } from 'chartmesh/client';
import { useEffect, useState } from 'react';
import type { Api } from '../api.ts';
import type { Extra } from '../extras.ts';

const SHOWN_ORDERS = 8;

export const user = new URLSearchParams(location.search).get('user') ?? 'ann';
const headers = () => ({ 'x-user': user });

export const client = connect<Api>('/api', { headers });

/** A list is not live, so a tab tells the others of a new order. */
const CHANNEL = `orders of ${user}`;
const news = new BroadcastChannel(CHANNEL);

export async function placeOrder(show: string, seats: number, extras: Extra[]): Promise<void> {
  const key = `o-${crypto.randomUUID().slice(0, 13)}`;
  try {
    await client.entity('orders', key).create({ show, seats, extras });
  } finally {
    // An order may be stored although its answer was lost.
    news.postMessage(key);
  }
}

/** The keys of the newest orders. They are read again when the connection is back. */
export function useOrderKeys(isConnected: boolean): { keys?: readonly string[]; failed?: true } {
  const [list, setList] = useState<ReturnType<typeof useOrderKeys>>({});
  useEffect(() => {
    if (!isConnected) return undefined;
    let latest = 0;
    const load = async () => {
      const turn = ++latest;
      try {
        const response = await fetch('/orders', { headers: headers() });
        const orders: { key: string }[] = await response.json();
        const keys = orders.slice(0, SHOWN_ORDERS).map(({ key }) => key);
        if (turn === latest) setList({ keys });
      } catch {
        if (turn === latest) setList((last) => ({ ...last, failed: true }));
      }
    };
    const listener = new BroadcastChannel(CHANNEL);
    listener.onmessage = load;
    void load();
    return () => {
      latest += 1;
      listener.close();
    };
  }, [isConnected]);
  return list;
}

export const euros = (cents: number) =>
  (cents / 100).toLocaleString('en', { style: 'currency', currency: 'EUR' });

export const seatsText = (seats: number) => (seats === 1 ? '1 seat' : `${seats} seats`);
