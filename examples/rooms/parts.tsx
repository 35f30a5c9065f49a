// The parts of a table. They only draw their props.
import type { AskError } from 'chartmesh/client';
import { type ReactNode, useEffect, useState } from 'react';

export const user = new URLSearchParams(location.search).get('user') ?? '';

/** All tabs of a browser share this secret, and so share the seat of a name. */
localStorage.secret ??= crypto.randomUUID();
export const headers = () => ({ 'x-user': user, 'x-secret': localStorage.secret });

/** The id of a player is a name, `#` and the hash of the secret. */
const nameOf = (id: string) => id.replace(/#.*/, '');

type Votes = readonly { by: string; card: number | null }[];

interface FeltProps {
  me: string;
  round: number;
  online: readonly string[];
  votes: Votes;
  isRevealed: boolean;
  children: ReactNode;
}

export function Felt({ me, round, online, votes, isRevealed, children }: FeltProps) {
  const ids = [...new Set([...online, ...votes.map(({ by }) => by)])].sort();
  return (
    <section className="felt" data-revealed={isRevealed}>
      <header>
        <h2>Round {round}</h2>
        {children}
        <span>{online.length} online</span>
      </header>
      <ul>
        {ids.map((id) => (
          <li key={id} data-online={online.includes(id)} aria-current={id === me}>
            <Card name={nameOf(id)} card={votes.find(({ by }) => by === id)?.card} />
            <span className="name">
              {online.includes(id) ? nameOf(id) : `${nameOf(id)} (left)`}
            </span>
          </li>
        ))}
      </ul>
      <output>
        {isRevealed ? resultOf(votes, ids.length) : `${votes.length} of ${ids.length} voted`}
      </output>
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

function resultOf(votes: Votes, players: number): string {
  const cards = votes.flatMap(({ card }) => card ?? []);
  if (cards.length === 0) return 'Nobody voted';
  const average = `Average ${(cards.reduce((sum, card) => sum + card) / cards.length).toFixed(1)}`;
  if (cards.length < players) return `${average} (${cards.length} of ${players} voted)`;
  return new Set(cards).size === 1 ? `Agreed on ${cards[0]}` : average;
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
  me: string;
  deck: readonly number[];
  votes: Votes;
  disabled: boolean;
  onPlay: (card: number) => void;
}

export function Hand({ me, deck, votes, disabled, onPlay }: HandProps) {
  const own = votes.find(({ by }) => by === me)?.card;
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

type Move = { type: 'reveal' | 'next' };

/** Each move has its own button, or a double click would reveal the cards and then clear them. */
export function Actions(props: { can: (move: Move) => boolean; onMove: (move: Move) => void }) {
  return (
    <div className="actions">
      {(['reveal', 'next'] as const).map((type) => (
        <button
          key={type}
          type="button"
          className="primary"
          disabled={!props.can({ type })}
          onClick={() => props.onMove({ type })}
        >
          {type === 'next' ? 'Next round' : 'Reveal cards'}
        </button>
      ))}
    </div>
  );
}

/** A table that is created again after a crash has another `life`, which is its generation. */
export function Restart({ life, round }: { life: string | undefined; round: number | undefined }) {
  const [known, setKnown] = useState(life);
  if (life !== known && life && (!known || round !== 1)) setKnown(life);
  if (!life || !known || life === known) return null;
  return <p role="alert">This table was lost in a crash, and has started again.</p>;
}

interface NoticeProps {
  status: string;
  stale: boolean;
  pending: readonly unknown[];
  failure: AskError | undefined;
}

/** With the revision as its `key`, this shows a failure only until the table changes. */
export function Notice({ status, stale, pending, failure }: NoticeProps) {
  const [outdated] = useState(failure);
  if (stale || status !== 'active') return <p role="status">Connecting…</p>;
  // `refused` means that the round had already moved on, which the table shows.
  if (!failure || failure === outdated || failure.reason === 'refused') {
    return <p role="status">{pending.length > 0 && 'Sending…'}</p>;
  }
  if (failure.delivered === 'maybe') return <p role="status">Your click is not confirmed yet.</p>;
  return <p role="alert">That has failed. Please try again.</p>;
}
