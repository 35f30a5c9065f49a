/** One order. Its buttons and its countdown are those of the machine on the server. */
import { useSelector } from '@xstate/react';
import type { AskError } from 'chartmesh/client';
import { useEffect, useRef, useState } from 'react';
import { EXTRAS, refundOf } from '../extras.ts';
import { client, euros, seatsText } from './client.ts';

const TIME_TO_PAY_MS = 15 * 60_000;

const BUTTONS = [
  { type: 'pay', text: 'Pay' },
  { type: 'cancel', text: 'Cancel' },
  { type: 'refund', text: 'Cancel and refund' },
] as const;

/** By the outermost state of either version, or by a problem that has ended the order. */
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
  expired: 'Expired',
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
  expired: 'The reservation has run out, and you were not charged.',
};

export function Ticket({ id }: { id: string }) {
  const order = client.entity('orders', id);
  const state = useSelector(order, (snapshot) => snapshot);
  const ticket = useRef<HTMLElement>(null);
  // The snapshot's `failure` is not used, because it may be that of the form's `create`.
  const [failure, setFailure] = useState<AskError>();
  if (!state.context) {
    const text = state.status === 'missing' ? 'This order was deleted.' : 'Loading this order…';
    return <article className="ticket">{text}</article>;
  }

  const { value, context, pending } = state;
  const outermost = typeof value === 'string' ? value : (Object.keys(value)[0] ?? '');
  const name = context.problem && context.problem !== 'declined' ? context.problem : outermost;
  // Each version lists one delay, under a name of its own.
  const [due] = Object.values(state.delays);

  function send(type: (typeof BUTTONS)[number]['type']) {
    // This button appears where Pay was, so a second tap on Pay may hit it.
    if (type === 'refund' && !confirm('Cancel this paid order, and give up its seats?')) return;
    // The button is about to disappear, and would take the keyboard's focus with it.
    ticket.current?.focus({ preventScroll: true });
    setFailure(undefined);
    order.ask({ type }).catch(setFailure);
  }

  return (
    <article
      id={id}
      ref={ticket}
      tabIndex={-1}
      className="ticket"
      data-state={name}
      aria-busy={state.stale || pending.length > 0}
    >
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
      {(name === 'cancelling' || name === 'refunding') && (
        <p className="refund">
          Your refund is not complete yet. If it is held up, our staff will finish it for you.
        </p>
      )}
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
            onClick={() => send(type)}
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
  return <p role="alert">That has failed. Please try again.</p>;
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
