// The parts of a table. They only draw their props.
import { type ReactNode, useEffect, useState } from 'react';

export const user = new URLSearchParams(location.search).get('user') ?? '';

type Votes = readonly { by: string; card: number | null }[];

interface FeltProps {
  round: number;
  online: readonly string[];
  votes: Votes;
  isRevealed: boolean;
  children: ReactNode;
}

export function Felt({ round, online, votes, isRevealed, children }: FeltProps) {
  const names = [...new Set([...online, ...votes.map(({ by }) => by)])].sort();
  return (
    <section className="felt" data-revealed={isRevealed}>
      <header>
        <h2>Round {round}</h2>
        {children}
        <span>{online.length} online</span>
      </header>
      <ul>
        {names.map((name) => (
          <li key={name} data-online={online.includes(name)}>
            <Card name={name} card={votes.find(({ by }) => by === name)?.card} />
            <span className="name">{online.includes(name) ? name : `${name} (left)`}</span>
          </li>
        ))}
      </ul>
      <output>{isRevealed ? resultOf(votes) : `${votes.length} of ${names.length} voted`}</output>
    </section>
  );
}

function Card({ name, card }: { name: string; card: number | null | undefined }) {
  const side = card === undefined ? 'thinking' : card === null ? 'hidden' : 'shown';
  return (
    <span className={`card ${side}`} role="img" aria-label={`${name}: ${card ?? side}`}>
      {card}
    </span>
  );
}

function resultOf(votes: Votes): string {
  const cards = votes.flatMap(({ card }) => card ?? []);
  if (cards.length === 0) return 'Nobody voted';
  if (new Set(cards).size === 1) return `Agreed on ${cards[0]}`;
  return `Average ${(cards.reduce((sum, card) => sum + card) / cards.length).toFixed(1)}`;
}

/** Counts by the server's clock, which also ends the round. */
export function Countdown({ due, now }: { due: number | undefined; now: () => number }) {
  const [time, setTime] = useState(now);
  useEffect(() => {
    const timer = setInterval(() => setTime(now()), 250);
    return () => clearInterval(timer);
  }, [now]);
  if (due === undefined) return null;
  return <span role="timer">{Math.max(0, Math.round((due - time) / 1000))} s left</span>;
}

interface HandProps {
  deck: readonly number[];
  votes: Votes;
  disabled: boolean;
  onPlay: (card: number) => void;
}

export function Hand({ deck, votes, disabled, onPlay }: HandProps) {
  const own = votes.find(({ by }) => by === user)?.card;
  return (
    <fieldset disabled={disabled}>
      <legend>Your estimate, {user}</legend>
      {deck.map((card) => (
        <button key={card} type="button" aria-pressed={card === own} onClick={() => onPlay(card)}>
          {card}
        </button>
      ))}
    </fieldset>
  );
}

export function Action(props: { type: 'reveal' | 'next'; disabled: boolean; onClick: () => void }) {
  return (
    <button {...props} type="button" className="primary">
      {props.type === 'next' ? 'Next round' : 'Reveal cards'}
    </button>
  );
}

interface NoticeProps {
  status: string;
  stale: boolean;
  pending: readonly unknown[];
  failure: { reason: string } | undefined;
}

export function Notice({ status, stale, pending, failure }: NoticeProps) {
  if (failure) return <p role="alert">That has failed: {failure.reason}</p>;
  if (stale || status !== 'active') return <p role="status">Connecting…</p>;
  return <p role="status">{pending.length > 0 && 'Sending…'}</p>;
}
