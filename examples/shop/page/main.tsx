/** The page of the shop: a show on one side, and the customer's orders on the other. */
import { useSelector } from '@xstate/react';
import { StrictMode, useState } from 'react';
import { createRoot } from 'react-dom/client';
import { client, useOrders, user } from './client.ts';
import { Show } from './show.tsx';
import { Ticket } from './ticket.tsx';

const CONNECTION_TEXTS = {
  idle: 'Connecting…',
  connecting: 'Connecting…',
  live: 'Live',
  polling: 'Live',
  offline: 'Offline',
};

function Page() {
  const reason = useSelector(client.connection, ({ reason }) => reason);
  if (reason !== 'unauthenticated') return <Shop />;
  return <main role="alert">The name after ?user= may contain only A to Z, digits, - and _.</main>;
}

function Shop() {
  const status = useSelector(client.connection, ({ status }) => status);
  const [page, setPage] = useState<{ after?: string }>({});
  const { keys, older, hasFailed } = useOrders(page);
  return (
    <>
      <header>
        <strong>Statechart Hall</strong>
        <span>{user}</span>
        <output className={`link ${status}`}>{CONNECTION_TEXTS[status]}</output>
      </header>
      <main>
        <Show id="premiere" onOrdered={() => setPage({})} />
        <section className="orders">
          <h2>Your orders</h2>
          {hasFailed && <p role="status">This list may be out of date. Retrying…</p>}
          {keys?.length === 0 && (
            <p className="empty">
              {page.after
                ? 'There are no older orders.'
                : 'No orders yet. Open this page twice: both tabs show the same.'}
            </p>
          )}
          {page.after && (
            <button type="button" onClick={() => setPage({})}>
              Newest orders
            </button>
          )}
          {keys?.map((key) => (
            <Ticket key={key} id={key} />
          ))}
          {older && (
            <button type="button" onClick={() => setPage({ after: older })}>
              Older orders
            </button>
          )}
        </section>
      </main>
    </>
  );
}

createRoot(document.getElementById('shop') as HTMLElement).render(
  <StrictMode>
    <Page />
  </StrictMode>,
);
