/** One order. Its buttons and its countdown are those of the machine on the server. */
import { useSelector } from '@xstate/react';
import type { AskError } from 'chartmesh/client';
import { useEffect, useState } from 'react';
import { EXTRAS, refundOf } from '../extras.ts';
import { client, euros, seatsText } from './client.ts';

const TIME_TO_PAY_MS = 15 * 60_000;

const BUTTONS = [
  { type: 'pay', text: 'Pay' },
  { type: 'cancel', text: 'Cancel' },
  { type: 'refund', text: 'Cancel and refund' },
] as const;

/** By the outermost state of either version, or `failed` after a failed payment. */
const TEXTS: Readonly<Record<string, string>> = {
  holding: 'Holding seats',
  awaitingPayment: 'Reserved',
  unpaid: 'Reserved',
  charging: 'Charging',
  confirming: 'Confirming',
  paid: 'Paid',
  closing: 'Paid',
  closed: 'Paid',
  cancelling: 'Cancelling',
  refunding: 'Refunding',
  refunded: 'Refunded',
  cancelled: 'Cancelled',
  unavailable: 'Sold out',
  failed: 'Not paid',
};

const SHIPMENT_TEXTS = {
  ordered: '',
  open: 'Being prepared',
  shipped: 'Shipped',
  cancelled: 'Cancelled',
};

const PROBLEMS = {
  declined: 'Your card was declined.',
  failed: 'The payment has failed. If any money was taken, you get it back.',
};

export function Ticket({ id }: { id: string }) {
  const order = client.entity('orders', id);
  const state = useSelector(order, (snapshot) => snapshot);
  if (!state.context) return <article className="ticket">This order is {state.status}.</article>;

  const { value, context, pending, failure } = state;
  const outermost = typeof value === 'string' ? value : (Object.keys(value)[0] ?? '');
  const name = context.problem === 'failed' ? 'failed' : outermost;
  // Each version lists one delay, under a name of its own.
  const [due] = Object.values(state.delays);
  return (
    <article className="ticket" data-state={name} aria-busy={state.stale || pending.length > 0}>
      <h3>
        {seatsText(context.seats)} <small>{context.cents > 0 && euros(context.cents)}</small>
      </h3>
      <output>{TEXTS[name] ?? name}</output>
      {context.shipments.map(({ extra, cents, status }) => (
        <p key={extra} className="shipment" data-state={status}>
          <span>
            {EXTRAS[extra].title} <small>{euros(cents)}</small>
          </span>
          <em>{SHIPMENT_TEXTS[status]}</em>
        </p>
      ))}
      {name === 'refunded' && <p className="refund">{euros(refundOf(context))} refunded</p>}
      {context.problem && <p role="alert">{PROBLEMS[context.problem]}</p>}
      {due !== undefined && <Countdown due={due} />}
      <footer>
        <code>{id}</code>
        {BUTTONS.filter(({ type }) => state.can({ type })).map(({ type, text }) => (
          <button
            key={type}
            type="button"
            className={type === 'pay' ? 'primary' : ''}
            disabled={pending.length > 0}
            onClick={() => order.send({ type })}
          >
            {text}
          </button>
        ))}
      </footer>
      <Failure key={state.revision} failure={failure} />
    </article>
  );
}

/** With the revision as its `key`, this shows a failure only until the order changes. */
function Failure({ failure }: { failure: AskError | undefined }) {
  const [outdated] = useState(failure);
  // `refused` means that the order had already moved on, which the ticket shows.
  if (!failure || failure === outdated || failure.reason === 'refused') return null;
  if (failure.delivered === 'maybe') return <p role="status">Your click is not confirmed yet.</p>;
  return <p role="alert">That has failed: {failure.reason}</p>;
}

/** It counts by the clock of the server, which also ends the wait. */
function Countdown({ due }: { due: number }) {
  const [now, setNow] = useState(client.now);
  useEffect(() => {
    const timer = setInterval(() => setNow(client.now()), 250);
    return () => clearInterval(timer);
  }, []);
  const leftMs = Math.max(0, due - now);
  return (
    <p className="countdown">
      <span>
        <time>{new Date(leftMs).toISOString().slice(14, 19)}</time> left to pay
      </span>
      <progress max={TIME_TO_PAY_MS} value={leftMs} aria-label="Time left to pay" />
    </p>
  );
}
