// Classifies an error that the model cannot explain as a kind of finding, and describes its call.

/** The reasons of calls that no entity has answered. */
export const SILENCES = ['timeout', 'not_served', 'stopped', 'store'];

/** Whether the error speaks of a size or of a full queue. */
export function isOverflow({ reason, codes, text }) {
  if (['too_large', 'overloaded'].includes(reason) || /\d (bytes|values)/.test(text)) return true;
  return codes.some((code) => /NOT_STORABLE|OVERLOADED/.test(code));
}

export function kindOf(error) {
  if (isOverflow(error)) return 'overflow';
  return [...SILENCES, 'halted'].includes(error.reason) ? 'stalling' : 'wrong';
}

export function describe({ how, event, once, process, at, endedAt, value, error }) {
  const call = [how, event?.type, event?.id, once && 'once'].filter(Boolean).join(' ');
  const result = error
    ? `${error.reason}/${error.delivered}: ${error.text}`
    : JSON.stringify(value);
  return `${call} from ${process} at ${at}, ended at ${endedAt}: ${result}`;
}
