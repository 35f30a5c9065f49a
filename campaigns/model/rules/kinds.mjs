// Histories, feeds and lists show exactly the stored steps and states.
import { isDeepStrictEqual } from 'node:util';
import { groupBy } from '../history.mjs';
import { INDEX, LATE, SORT, STEADY } from '../kinds.mjs';

/** The history has the steps of the present life, each with its states and its sender. */
export function judgeHistory({ diary, history, offers, find }) {
  const read = diary.histories.get(history.entity);
  if (read === undefined || diary.last.get(history.entity).error) return;
  if (read.error) return find('wrong', 'a history could not be read', read.error.text);
  const expected = history.steps
    .filter(({ life }) => !life.hasEnded)
    .map((step, place) => ({
      seq: place + 1,
      // Any of the first events may have created the entity, so any sender is accepted for the
      // first entry.
      by: step.parent === null ? read.value[0]?.by : senderOf(step, diary, offers),
      from: step.before?.state ?? null,
      to: step.after.state,
      step: step.number,
    }));
  const longer = expected.length > read.value.length ? expected : read.value;
  const place = longer.findIndex((_, at) => !isDeepStrictEqual(read.value[at], expected[at]));
  if (place < 0) return;
  const [found, wanted] = [read.value, expected].map((list) => JSON.stringify(list[place]));
  find('wrong', 'a history differs from the stored steps', `${found} in place of ${wanted}`);
}

function senderOf({ id, cause }, diary, offers) {
  if (cause !== undefined) return diary.steps[cause].entity;
  return ['ask', 'post'].includes(offers.get(id)?.calls[0]?.how) ? id : null;
}

/**
 * `fed` is what the feed handlers have committed for the entity. An entry without a step marks the
 * end of a generation. The feed `LATE` may begin anywhere in a generation, and must be complete
 * from there on.
 */
export function judgeFeeds({ diary, history, find }, fed) {
  const byFeed = groupBy(fed, ({ feed }) => feed);
  for (const feed of [STEADY, LATE]) {
    const entries = byFeed.get(feed) ?? [];
    const fault = faultInLine(diary, history, entries) ?? missingIn(history, feed, entries);
    if (fault) find(fault[0], fault[1], `${feed}: ${JSON.stringify(fault[2])}`);
  }
}

function faultInLine({ steps }, { byNumber, unsure }, entries) {
  const seen = new Set();
  const mayBeStored = new Set(unsure.map(({ number }) => number));
  for (const [place, entry] of entries.entries()) {
    const { feed, seq, step, stored } = entry;
    const before = entries[place - 1]?.step === undefined ? undefined : entries[place - 1];
    if (seen.has(step)) return ['doubling', 'a feed wrote a step twice', entry];
    const follows = before
      ? seq === before.seq + 1 && (step === undefined || steps[step].parent === before.step)
      : feed === LATE || (seq === 1 && step !== undefined);
    if (!follows) return ['order', 'a feed left a step out, or took it early', entry];
    if (step === undefined) continue;
    seen.add(step);
    if (!byNumber.has(step) && !mayBeStored.has(step)) {
      return ['wrong', 'a feed got a step that was never stored', entry];
    }
    if (!(stored >= step)) return ['wrong', 'a feed got a context from before its step', entry];
  }
  return null;
}

function missingIn({ steps, lives }, feed, entries) {
  const places = new Map(entries.map(({ step }, place) => [step, place]));
  const lastEnd = entries.findLastIndex(({ step }) => step === undefined);
  for (const { number, parent } of steps) {
    const isOwed = feed === STEADY || places.has(parent);
    if (isOwed && !places.has(number)) return ['loss', 'a feed missed a step', number];
  }
  const untold = lives.find(({ hasEnded, last }) => hasEnded && places.get(last.number) > lastEnd);
  return untold ? ['loss', 'a feed missed a removal', untold.last.number] : null;
}

/**
 * Once all entities are idle, a list contains exactly those whose final snapshots match its filter,
 * in order.
 */
export function judgeLists({ diary, find }) {
  for (const { kind, filter, value, error } of diary.lists) {
    const reads = [...diary.last.values()].filter(({ entity }) => entity.startsWith(`${kind}/`));
    if (reads.some((read) => read.error)) continue;
    const [[field, bit] = []] = Object.entries(filter.where ?? {});
    const { sort, from = -Infinity, below = Infinity } = filter;
    const rank = (context) => (sort ? SORT[sort].by({ context }) : 0);
    const fits = (context) =>
      (!field || INDEX[field]({ context }) === bit) &&
      (!filter.in || context.state === filter.in) &&
      rank(context) !== null &&
      rank(context) >= from &&
      rank(context) < below;
    const expected = reads
      .filter((read) => read.value && fits(read.value))
      .sort((a, b) => rank(a.value) - rank(b.value) || (a.entity < b.entity ? -1 : 1))
      .map(({ entity }) => entity.slice(kind.length + 1));
    if (filter.descending) expected.reverse();
    if (isDeepStrictEqual(value, expected)) continue;
    const detail = `${JSON.stringify(filter)} gives ${error?.text ?? value}, not ${expected}`;
    find('wrong', 'a list differs from the stored states', kind, detail);
  }
}
