// A deferred event runs once and in order, or becomes a dead letter. A `bid` event that is stored
// before the deadline runs before the deadline fires.
import { groupBy } from '../history.mjs';

/** Dates in the store are whole milliseconds. */
const ROUNDING_MS = 2;

/** Returns the number of notes that have run. */
export function judgeDesks({ desks, deskCalls }, findAt) {
  let notes = 0;
  for (const desk of desks) {
    const find = (kind, rule, detail) => findAt(kind, rule, `desks/${desk.key}`, detail);
    const calls = deskCalls.filter(({ key }) => key === desk.key);
    const events = [...groupBy(calls, ({ id }) => id)].map(([id, own]) => ({
      id,
      type: own[0].type,
      calls: own,
      sentAt: own[0].at,
      storedBy: Math.min(...own.map(({ storedBy = Number.POSITIVE_INFINITY }) => storedBy)),
      place: desk.log.indexOf(id),
    }));
    for (const event of events) {
      if (event.type === 'note') judgeNote(desk, event, events, find);
      if (event.type === 'bid') judgeBid(desk, event, find);
    }
    notes += events.filter(({ type, place }) => type === 'note' && place >= 0).length;
  }
  return notes;
}

function judgeNote({ log, letters, state }, note, events, find) {
  const { id, calls, storedBy, place } = note;
  const reasons = letters.filter(({ event }) => event.id === id).map(({ reason }) => reason);
  if (log.lastIndexOf(id) !== place) find('doubling', 'a deferred event ran twice', id);
  if (reasons.some((reason) => reason !== 'finished' || state !== 'ended')) {
    find('wrong', 'a deferred event was refused without a cause', `${id}: ${reasons}`);
  }
  if (place === -1 && reasons.length === 0 && Number.isFinite(storedBy)) {
    find('loss', 'a deferred event neither ran nor was a dead letter', id);
  }
  if (calls.some(({ how, value }) => how === 'ask' && value !== undefined && value !== place + 1)) {
    find('wrong', 'a deferred ask got another answer than its event gave', id);
  }
  // The order is guaranteed only among posts, since an ask travels by another path.
  const isPosted = ({ calls: own }) => own.every(({ how }) => how === 'post');
  const overtaker = events.find(
    (other) =>
      other.type !== 'bid' &&
      other.sentAt > storedBy &&
      other.place >= 0 &&
      (place === -1 || other.place < place) &&
      isPosted(other),
  );
  if (overtaker) find('order', 'a deferred event was overtaken', `${id} by ${overtaker.id}`);
}

function judgeBid({ log, deadline }, { id, storedBy, place }, find) {
  const end = log.indexOf('deadline');
  if (end >= 0 && storedBy < deadline - ROUNDING_MS && (place === -1 || place > end)) {
    find('order', 'a deadline overtook a post', `${id}, stored by ${storedBy}, due at ${deadline}`);
  }
}
