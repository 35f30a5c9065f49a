/** A show with its seats, which change with the orders of all customers. */
import { useSelector } from '@xstate/react';
import type { AskError } from 'chartmesh/client';
import { useActionState, useState } from 'react';
import { EXTRA_NAMES, EXTRAS } from '../extras.ts';
import { client, euros, placeOrder, seatsText } from './client.ts';

const CHOICES = [1, 2, 3, 4, 5, 6];

export function Show({ id }: { id: string }) {
  const show = useSelector(client.entity('shows', id), ({ context }) => context);
  const [seats, setSeats] = useState(2);
  const [failure, order, isOrdering] = useActionState(
    (_: unknown, form: FormData) =>
      placeOrder(
        id,
        seats,
        EXTRA_NAMES.filter((name) => form.has(name)),
      ).then(
        () => undefined,
        ({ reason }: AskError) => reason,
      ),
    undefined,
  );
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
      <form action={order}>
        <fieldset aria-label="Extras by post" className="extras">
          {EXTRA_NAMES.map((name) => (
            <label key={name}>
              <input type="checkbox" name={name} /> {EXTRAS[name].title}{' '}
              <small>{euros(EXTRAS[name].cents)}</small>
            </label>
          ))}
        </fieldset>
        <fieldset aria-label="Seats">
          {CHOICES.map((count) => (
            <button
              key={count}
              type="button"
              aria-pressed={count === seats}
              onClick={() => setSeats(count)}
            >
              {count}
            </button>
          ))}
        </fieldset>
        <button type="submit" className="primary" disabled={isOrdering || seats > free}>
          Order {seatsText(seats)}
        </button>
      </form>
      {failure !== undefined && <p role="alert">The order has failed: {failure}</p>}
    </section>
  );
}
