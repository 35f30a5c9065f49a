/** A show with its seats, which change with the orders of all customers. */
import { useSelector } from '@xstate/react';
import type { AskError } from 'chartmesh/client';
import { useState } from 'react';
import { client, euros } from './client.ts';
import { OrderForm } from './form.tsx';

const newKey = () => `o-${crypto.randomUUID().slice(0, 13)}`;

/** Focusing a notice scrolls it into view, and makes a screen reader announce it. */
const focus = (element: HTMLElement | null) => element?.focus();

export function Show({ id, onOrdered }: { id: string; onOrdered: () => void }) {
  const show = useSelector(client.entity('shows', id), ({ context }) => context);
  const [key, setKey] = useState(newKey);
  const [placed, setPlaced] = useState<string>();
  const [attempt, setAttempt] = useState<{ key?: string; failure?: AskError | undefined }>({});
  // Once an order has appeared, its failure matters only if it was an attempt to change the order.
  const failure = (attempt.key === key || attempt.failure?.reason === 'exists') && attempt.failure;

  function onPlaced() {
    setPlaced(key);
    setKey(newKey());
    onOrdered();
  }

  if (!show) return <section className="show">The show is loading.</section>;

  const { capacity, centsPerSeat, held, sold } = show;
  const free = capacity - sold - held;
  const hall = Array.from({ length: capacity }, (_, seat) => ({
    seat,
    use: seat < sold ? 'sold' : seat < sold + held ? 'held' : 'free',
  }));
  return (
    <section className="show">
      <p className="date">Premiere · Friday, 8 pm</p>
      <h1>The Final State</h1>
      <p className="blurb">A comedy in three steps. {euros(centsPerSeat)} a seat.</p>
      <div className="stage">Stage</div>
      <div className="hall" aria-hidden="true">
        {hall.map(({ seat, use }) => (
          <i key={seat} className={use} />
        ))}
      </div>
      <ul className="legend">
        {Object.entries({ free, held, sold }).map(([use, count]) => (
          <li key={use}>
            <i className={use} /> {count} {use}
          </li>
        ))}
      </ul>
      <OrderForm
        key={key}
        id={key}
        show={id}
        free={free}
        // The next order needs a new choice of seats, so a double click cannot place it.
        defaultSeats={placed ? 0 : 2}
        onFailure={(failure) => setAttempt({ key, failure })}
        onPlaced={onPlaced}
      />
      {failure && (
        <p role="alert" tabIndex={-1} ref={focus}>
          {noticeOf(failure)}
        </p>
      )}
      {placed && !failure && attempt.key !== key && (
        <p role="status" tabIndex={-1} ref={focus}>
          We have received your order. <a href={`#${placed}`}>View it</a>
        </p>
      )}
    </section>
  );
}

function noticeOf({ reason, delivered }: AskError): string {
  if (reason === 'exists') return 'Your earlier order has arrived, so this one was not placed.';
  if (delivered === 'no') return 'Your order was not placed. Please try again.';
  return 'No confirmation came. A retry cannot order twice.';
}
