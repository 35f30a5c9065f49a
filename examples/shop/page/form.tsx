/** The form of one order. The next order gets a new form, with a new `id`. */
import { useSelector } from '@xstate/react';
import type { AskError } from 'chartmesh/client';
import { type SubmitEvent, useEffect, useEffectEvent, useState } from 'react';
import { EXTRA_NAMES, EXTRAS } from '../extras.ts';
import { client, euros, seatsText } from './client.ts';

const CHOICES = [1, 2, 3, 4, 5, 6];

interface OrderFormProps {
  /** The key of the order. It is chosen before the click, so a repeated click cannot order twice. */
  id: string;
  show: string;
  free: number;
  defaultSeats: number;
  onFailure: (failure: AskError | undefined) => void;
  onPlaced: () => void;
}

export function OrderForm({ id, show, free, defaultSeats, onFailure, onPlaced }: OrderFormProps) {
  const order = client.entity('orders', id);
  const [seats, setSeats] = useState(defaultSeats);
  const [isOrdering, setOrdering] = useState(false);

  // The response to `create` can be lost, so the form waits for the order itself to appear.
  const exists = useSelector(order, ({ context }) => context !== undefined);
  const finish = useEffectEvent(onPlaced);
  useEffect(() => {
    if (exists) finish();
  }, [exists]);

  async function submit(event: SubmitEvent<HTMLFormElement>) {
    event.preventDefault();
    const fields = new FormData(event.currentTarget);
    const extras = EXTRA_NAMES.filter((name) => fields.has(name));
    onFailure(undefined);
    setOrdering(true);
    await order.create({ show, seats, extras }).catch(onFailure);
    setOrdering(false);
  }

  return (
    <form onSubmit={submit}>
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
        {isOrdering ? 'Ordering…' : labelOf(seats, free)}
      </button>
    </form>
  );
}

function labelOf(seats: number, free: number): string {
  if (free === 0) return 'Sold out';
  if (seats > free) return `Only ${seatsText(free)} left`;
  return seats ? `Order ${seatsText(seats)}` : 'Choose seats';
}
