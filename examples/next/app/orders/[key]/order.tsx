'use client';
import { useSelector } from '@xstate/react';
import { connect } from 'chartmesh/client';
import type { Api } from '@/lib/api';

const client = connect<Api>('/api/live');

export function Order({ id, initial }: { id: string; initial: Awaited<ReturnType<Api['read']>> }) {
  const order = client.entity('orders', id, { initial });
  const state = useSelector(order, (snapshot) => snapshot);
  const connection = useSelector(client.connection, ({ status }) => status);
  return (
    <main data-connection={connection}>
      <h1>{state.context ? `${state.context.cents} cents, ${state.value}` : state.status}</h1>
      {(['add', 'pay'] as const).map((type) => (
        <button
          key={type}
          type="button"
          disabled={!state.can({ type })}
          onClick={() => order.send({ type })}
        >
          {type}
        </button>
      ))}
    </main>
  );
}
