/** Turns the findings about kinds and other machines into the problems that the console shows. */

import { DEBOUNCED_SUFFIX } from '../../durable/record/debounced-parent.ts';
import { INCOMPATIBLE_MACHINE, UNREADABLE_RECORD } from '../../errors/matched-texts.ts';
import type { Cause } from '../../inventory/causes.ts';
import { condensed, type SharedHalt } from '../../operations/diagnosis/condensed.ts';
import type { MachineFinding } from '../../operations/diagnosis/machine-findings.ts';
import {
  atMostOnceRemedy,
  isAbandonment,
  machineWording,
  sharedHaltWording,
} from '../../operations/diagnosis/machine-wording.ts';
import { failedIn, staleIn } from '../protocol/place.ts';
import type { Problem } from '../protocol/views.ts';
import { audienceOf, instances, shown } from './sentences.ts';

const CONSOLE = audienceOf();
const AT_MOST_ONCE = shown({ title: '', evidence: [], remedy: atMostOnceRemedy() }).detail;

/** How many causes of one kind the overview lists. The kind's own page lists more. */
const MAX_CAUSES = 3;
/** Failed jobs are normal in many kinds, and must not push the kind's table out of view. */
const MAX_FAILED_CAUSES = 5;
/**
 * A cause is cut to this length when it goes into a URL as a filter. Its beginning is enough to
 * select the same entities.
 */
const MAX_FILTER_LENGTH = 300;

/**
 * The opening words of every unreadable entity's error. They are removed, because the title already
 * says "unreadable".
 */
const PREFACE = new RegExp(`^${UNREADABLE_RECORD}: (?:.*? ${INCOMPATIBLE_MACHINE}: )?`);

type Stopped = Extract<MachineFinding, { readonly causes: unknown }>;
type Counted = readonly [count: number, problem: Problem];

/**
 * Lists unserved kinds first, then the causes of halts across all kinds, the most frequent first,
 * and then all other problems. `atMostOnce` contains the causes of halts in `atMostOnce` calls.
 */
export function brokenIn(
  all: readonly MachineFinding[],
  now: number,
  atMostOnce: ReadonlySet<Cause> = new Set(),
  maxCauses = MAX_CAUSES,
): readonly Problem[] {
  const { shared, others: findings } = condensed(all);
  const stopped = findings
    .flatMap((finding) => ('causes' in finding ? byCause(finding, atMostOnce, maxCauses) : []))
    .concat(shared.map((halt) => acrossKinds(halt, atMostOnce)))
    .sort(([a], [b]) => b - a);
  const others = findings.flatMap((finding) =>
    'causes' in finding
      ? []
      : { ...shown(machineWording(finding, now, CONSOLE)), ...problemOf(finding) },
  );
  return [
    ...others.filter(({ kind }) => kind === 'unserved'),
    ...stopped.map(([, problem]) => problem),
    ...others.filter(({ kind }) => kind !== 'unserved'),
  ];
}

const filterOf = (cause: string) => [...cause].slice(0, MAX_FILTER_LENGTH).join('');

function acrossKinds(halt: SharedHalt, atMostOnce: ReadonlySet<Cause>): Counted {
  const parts = halt.parts.map(({ machine, cause }) => ({
    title: instances(cause.count, machine),
    place: { machine, status: 'halted', cause: filterOf(cause.text) },
  }));
  const words = shown(sharedHaltWording(halt, CONSOLE));
  const others = halt.parts.filter(({ cause }) => !atMostOnce.has(cause));
  if (others.length < parts.length)
    words.detail = AT_MOST_ONCE + (others.length > 0 ? ` For the others: ${words.detail}` : '');
  return [halt.count, { kind: 'halted', ...words, since: null, place: {}, parts }];
}

/** The words of a finding whose title does not depend on the time. */
const wordsOf = (finding: MachineFinding) => shown(machineWording(finding, 0, CONSOLE));

function byCause(finding: Stopped, atMostOnce: ReadonlySet<Cause>, most: number): Counted[] {
  const { type: kind, machine, count: all, causes } = finding;
  const place = { machine, status: 'halted' };
  const named = causes.slice(0, most).map((each): Counted => {
    const { count, text } = each;
    const { title: subject, detail } = wordsOf({ ...finding, count, causes: [each] });
    const title = `${subject}: ${CONSOLE.quote(text.replace(PREFACE, ''))}`;
    const cause = filterOf(text);
    const problem = { kind, title, detail, since: null, place: { ...place, cause } };
    if (atMostOnce.has(each))
      return [count, { ...problem, detail: AT_MOST_ONCE, needsResolve: true }];
    return [count, { ...problem, ...(isAbandonment(text) && { needsResolve: true }) }];
  });
  const rest = named.reduce((left, [count]) => left - count, all);
  if (rest <= 0) return named;
  const other = named.length > 0 ? ' with other errors' : '';
  const title = wordsOf({ ...finding, count: rest }).title + other;
  const detail = 'The list of halted entities shows their errors';
  return [...named, [named.length > 0 ? 0 : rest, { kind, title, detail, since: null, place }]];
}

/** `causes` may cover only some of the failed jobs. */
export function failedByCause(
  machine: string,
  all: { readonly count: number; readonly isCapped?: boolean | undefined },
  causes: readonly Cause[],
): readonly Problem[] {
  const sumOf = (some: readonly Cause[]) => some.reduce((sum, { count }) => sum + count, 0);
  const named = causes.slice(0, MAX_FAILED_CAUSES);
  const common = { kind: 'failed', since: null, place: failedIn(machine) } as const;
  const jobs = { type: 'failed_jobs', machine, latest: undefined, isDebounced: false } as const;
  const problems = named.map(({ count, text }) => {
    const { title, detail } = wordsOf({ ...jobs, count, isAtLeast: sumOf(causes) < all.count });
    const place = { ...common.place, cause: filterOf(text) };
    return { ...common, title: `${title} in ${CONSOLE.quote(text)}`, detail, place };
  });
  if (sumOf(named) >= all.count) return problems;
  const title = `${wordsOf({ ...jobs, count: all.count, isAtLeast: !!all.isCapped }).title} in total`;
  return [...problems, { ...common, title, detail: 'The list of failed jobs shows all errors' }];
}

/** The severity, the age and the link of a finding. */
function problemOf(finding: Exclude<MachineFinding, Stopped>): Omit<Problem, 'title' | 'detail'> {
  const { machine } = finding;
  const place = { machine };
  switch (finding.type) {
    case 'unserved':
      return { kind: 'unserved', since: null, place: {} };
    case 'uncounted':
      return { kind: 'mute', since: finding.countedAt, place };
    case 'retention':
      return { kind: 'retention', since: finding.since, place };
    case 'schedule_paused':
      return { kind: 'paused', since: null, place };
    case 'schedules_differ':
    case 'not_durable':
    case 'left_behind':
    case 'versions_differ':
    case 'feeds_differ':
    case 'long_states':
      return { kind: 'note', since: null, place };
    case 'failed_attempts':
      return { kind: 'failing', since: null, place: { machine, key: finding.key } };
    case 'failed_jobs': {
      const jobs = finding.isDebounced ? staleIn(machine + DEBOUNCED_SUFFIX) : failedIn(machine);
      return { kind: 'failed', since: null, place: jobs };
    }
    case 'removed_state':
      return { kind: 'unreadable', since: null, place: { machine, state: finding.state } };
    case 'blocked_keys': {
      const key = finding.count === 1 ? finding.keys[0]?.key : undefined;
      const target = key === undefined ? { state: 'queue.blocked' } : { key };
      return { kind: 'blocked', since: finding.since, place: { machine, ...target } };
    }
    case 'dead_letters':
      return { kind: 'dead', since: null, place: { view: 'dead-letters', machine } };
    case 'late':
      return { kind: 'late', since: null, place };
    case 'stuck':
      return { kind: 'pile', since: finding.since, place: { machine, state: finding.state } };
    case 'feed':
      return { kind: 'feed', since: null, place: { view: 'feeds' } };
    case 'old_versions':
      return { kind: 'note', since: null, place: { machine, outdated: '1' } };
  }
}
