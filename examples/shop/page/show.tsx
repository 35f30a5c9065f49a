/** A show with its seats, which change with the orders of all customers. */
import { useSelector } from '@xstate/react';
import type { AskError } from 'chartmesh/client';
import { type SubmitEvent, useState } from 'react';
import { EXTRA_NAMES, EXTRAS } from '../extras.ts';
import { client, euros, seatsText } from './client.ts';

const CHOICES = [1, 2, 3, 4, 5, 6];

const newKey = () => `o-${crypto.randomUUID().slice(0, 13)}`;

export function Show({ id, onOrdered }: { id: string; onOrdered: () => void }) {
  const show = useSelector(client.entity('shows', id), ({ context }) => context);
  const [seats, setSeats] = useState(2);
  // The key is chosen before the click, so that a repeated click names the same order.
  const [key, setKey] = useState(newKey);
  const [notice, setNotice] = useState('');
  const [isOrdering, setOrdering] = useState(false);

  async function order(event: SubmitEvent<HTMLFormElement>) {
    event.preventDefault();
    const form = event.currentTarget;
    const extras = EXTRA_NAMES.filter((name) => new FormData(form).has(name));
    setOrdering(true);
    const creation = client.entity('orders', key).create({ show: id, seats, extras });
    const error = await creation.catch((failure: AskError) => failure);
    setOrdering(false);
    setNotice(error ? noticeOf(error) : '');
    if (error && error.reason !== 'exists') return;
    // The next order needs a new choice of seats, so a double click cannot place it.
    form.reset();
    setSeats(0);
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
      <form onSubmit={order}>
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
        <button type="submit" className="primary" disabled={isOrdering || !seats || seats > free}>
          {seats ? `Order ${seatsText(seats)}` : 'Choose seats'}
        </button>
      </form>
      {notice && <p role="status">{notice}</p>}
    </section>
  );
}

function noticeOf({ reason, delivered }: AskError): string {
  if (reason === 'exists') return 'Your earlier order has arrived, so this one was not placed.';
  if (delivered === 'maybe') return 'No confirmation came. A retry cannot order twice.';
  return `The order has failed: ${reason}`;
}
