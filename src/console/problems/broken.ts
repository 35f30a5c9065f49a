/** Turns the findings about kinds and other machines into the problems that the console shows. */

import { DEBOUNCED_SUFFIX } from '../../durable/record/debounced-parent.ts';
import { INCOMPATIBLE_MACHINE, UNREADABLE_RECORD } from '../../errors/matched-texts.ts';
import { shortened } from '../../errors/short-text.ts';
import type { Cause } from '../../inventory/causes.ts';
import { describeShortening } from '../../inventory/shortening.ts';
import type { Unserved } from '../../inventory/stored.ts';
import { condensed, type SharedHalt } from '../../operations/diagnosis/condensed.ts';
import type { MachineFinding } from '../../operations/diagnosis/machine-findings.ts';
import { someNames } from '../../operations/diagnosis/service-findings.ts';
import { durationText } from '../../support/durations.ts';
import { counted, plural } from '../../support/plurals.ts';
import { failedIn, staleIn } from '../protocol/place.ts';
import type { Problem } from '../protocol/views.ts';
import { instances, titleOf } from './sentences.ts';

/** How many causes of one kind the overview lists. The kind's own page lists more. */
const MAX_CAUSES = 3;
/** Failed jobs are normal in many kinds, and must not push the kind's table out of view. */
const MAX_FAILED_CAUSES = 5;
const MAX_CAUSE_LENGTH = 160;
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
 * and then all other problems.
 */
export function brokenIn(
  all: readonly MachineFinding[],
  maxCauses = MAX_CAUSES,
): readonly Problem[] {
  const { shared, others: findings } = condensed(all);
  const stopped = findings
    .flatMap((finding) => ('causes' in finding ? byCause(finding, maxCauses) : []))
    .concat(shared.map(acrossKinds))
    .sort(([a], [b]) => b - a);
  const others = findings.flatMap((finding) => ('causes' in finding ? [] : problemOf(finding)));
  return [
    ...others.filter(({ kind }) => kind === 'unserved'),
    ...stopped.map(([, problem]) => problem),
    ...others.filter(({ kind }) => kind !== 'unserved'),
  ];
}

const filterOf = (cause: string) => [...cause].slice(0, MAX_FILTER_LENGTH).join('');

function acrossKinds({ text, count, parts: kinds }: SharedHalt): Counted {
  const parts = kinds.map(({ machine, cause }) => ({
    title: instances(cause.count, machine),
    place: { machine, status: 'halted', cause: filterOf(cause.text) },
  }));
  const title = `${count.toLocaleString('en')} entities halted: ${shortened(text, MAX_CAUSE_LENGTH)}`;
  return [
    count,
    { kind: 'halted', title, detail: 'Fix the cause, then retry', since: null, place: {}, parts },
  ];
}

function byCause({ type: kind, machine, count: all, causes }: Stopped, most: number): Counted[] {
  const place = { machine, status: 'halted' };
  const remedy =
    kind === 'halted' ? 'Fix the cause, then retry' : 'Fix the migration, or roll back';
  const named = causes.slice(0, most).map(({ count, text }): Counted => {
    const why = shortened(text.replace(PREFACE, ''), MAX_CAUSE_LENGTH);
    const title = `${instances(count, machine)} ${kind}: ${why}`;
    const cause = filterOf(text);
    return [count, { kind, title, detail: remedy, since: null, place: { ...place, cause } }];
  });
  const rest = named.reduce((left, [count]) => left - count, all);
  if (rest <= 0) return named;
  const other = named.length > 0 ? ' with other errors' : '';
  const title = `${instances(rest, machine)} ${plural(rest, 'is', 'are')} ${kind}${other}`;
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
  const [named, isAtLeast] = [causes.slice(0, MAX_FAILED_CAUSES), sumOf(causes) < all.count];
  const common = { kind: 'failed', since: null, place: failedIn(machine) } as const;
  const problems = named.map(({ count, text }) => ({
    ...common,
    title: `${atLeast({ machine, count, isAtLeast })} failed in ${shortened(text, MAX_CAUSE_LENGTH)}`,
    detail: 'Fix the cause, then retry',
    place: { ...common.place, cause: filterOf(text) },
  }));
  if (sumOf(named) >= all.count) return problems;
  const title = `${atLeast({ machine, count: all.count, isAtLeast: !!all.isCapped })} failed in total`;
  return [...problems, { ...common, title, detail: 'The list of failed jobs shows all errors' }];
}

function problemOf(finding: Exclude<MachineFinding, Stopped>): Problem {
  const { machine } = finding;
  const [name, place] = [titleOf(machine), { machine }];
  switch (finding.type) {
    case 'unserved':
      return withoutNode(finding);
    case 'uncounted': {
      const title = `The store of ${name} does not answer in time`;
      const since = finding.countedAt;
      const detail = `${since === null ? 'Its counts are unknown' : 'Its last counts are shown'}, so problems may be hidden`;
      return { kind: 'mute', title, detail, since, place };
    }
    case 'retention': {
      const { option, problem, remedy } = describeShortening(finding);
      const title = `A shorter ${option} will delete data of ${name}`;
      return {
        kind: 'retention',
        title,
        detail: `${problem} ${remedy}`,
        since: finding.since,
        place,
      };
    }
    case 'schedule_paused': {
      const detail = 'Its scheduled runs are skipped until it is resumed';
      return {
        kind: 'paused',
        title: `The schedule of ${name} is paused`,
        detail,
        since: finding.since,
        place,
      };
    }
    case 'schedules_differ': {
      const title = `The nodes have different schedules for ${name}`;
      return {
        kind: 'note',
        title,
        detail: `${finding.patterns}. Finish the deploy`,
        since: null,
        place,
      };
    }
    case 'not_durable':
    case 'left_behind': {
      const title = `${finding.entity}: ${finding.text}`;
      return { kind: 'note', title, detail: finding.remedy, since: null, place };
    }
    case 'versions_differ': {
      const title = `The nodes have different versions of ${name}`;
      const detail = `${finding.versions}. None of its entities run on ${someNames(finding.idle)}. Finish the deploy, or stop the newer nodes first to roll it back`;
      return { kind: 'note', title, detail, since: null, place };
    }
    case 'feeds_differ': {
      const title = `Not all nodes declare the feed ${finding.feed} of ${name}`;
      const detail = `It is missing on ${finding.nodes.join(', ')}. Finish the deploy, then run chartmesh backfill if the feed is new`;
      return { kind: 'note', title, detail, since: null, place };
    }
    case 'failed_attempts': {
      const { step, attempts, since, key, error } = finding;
      const title = `${counted(attempts, 'failed attempt')} of the step ${step} in ${name}`;
      const detail = `The latest: ${shortened(error, MAX_CAUSE_LENGTH)}`;
      return { kind: 'failing', title, detail, since, place: { machine, key } };
    }
    case 'failed_jobs': {
      const { latest, isDebounced } = finding;
      const remedy = isDebounced
        ? 'Fix the cause, and retry them'
        : 'Fix the cause and retry them, or delete them';
      const detail = latest
        ? `The latest, in ${latest.step}: ${shortened(latest.error, MAX_CAUSE_LENGTH)}`
        : remedy;
      if (isDebounced) {
        const { count, isAtLeast } = finding;
        const title = `${isAtLeast ? 'At least ' : ''}${counted(count, 'debounced key')} of ${name} ${plural(count, 'is', 'are')} stale`;
        const keys = staleIn(machine + DEBOUNCED_SUFFIX);
        return { kind: 'failed', title, detail, since: null, place: keys };
      }
      const title = `${atLeast(finding)} failed`;
      return { kind: 'failed', title, detail, since: null, place: failedIn(machine) };
    }
    case 'dead_letters': {
      const title = `${counted(finding.count, 'dead letter')} of ${name}`;
      const detail = 'Refused messages: resend those that should still run, and discard the others';
      return { kind: 'dead', title, detail, since: null, place: { view: 'dead-letters', machine } };
    }
    case 'late': {
      const title = `${atLeast(finding)} ${plural(finding.count, 'has', 'have')} a late delay or message`;
      const detail =
        'Check the load of the nodes and the store, and the cluster name in posts from plain SQL';
      return { kind: 'late', title, detail, since: finding.since, place };
    }
    case 'stuck': {
      const { count, state, since, declaredMs } = finding;
      // Unless a state has an id of its own, its id begins with that of the machine.
      const path = state.slice(state.indexOf('.') + 1);
      const title = `${atLeast(finding)} ${plural(count, 'is', 'are')} stuck in ${path}`;
      const detail = `It should take at most ${durationText(declaredMs)}`;
      return { kind: 'pile', title, detail, since, place: { machine, state } };
    }
    case 'feed': {
      const { waiting, heldUp, since, failure } = finding;
      const error = failure ? `: ${shortened(failure.error, MAX_CAUSE_LENGTH)}` : '';
      const title = `The feed ${finding.name} of ${name} is ${counted(waiting, 'transition')} behind`;
      const detail =
        heldUp > 0
          ? `Its handler fails for ${instances(heldUp, machine)}${error}`
          : 'Check that a node consumes it, and how long its handler takes';
      return { kind: 'feed', title, detail, since, place: { view: 'feeds' } };
    }
    case 'long_states': {
      const title = `${instances(finding.count, machine)} with a state that is too long to count`;
      const detail =
        'They never count as stuck: filter by state and age, or shorten the state names';
      return { kind: 'note', title, detail, since: null, place };
    }
    case 'old_versions': {
      const title = `${instances(finding.count, machine)} of an older version`;
      const detail =
        'Run chartmesh migrate MODULE before you remove the migration for their version';
      return { kind: 'note', title, detail, since: null, place: { machine, outdated: '1' } };
    }
  }
}

function atLeast(found: { machine: string; count: number; isAtLeast: boolean }): string {
  return `${found.isAtLeast ? 'At least ' : ''}${instances(found.count, found.machine)}`;
}

function withoutNode({ kind, count, isCapped }: Unserved): Problem {
  const [title, detail] =
    count > 0
      ? [
          `No node serves ${isCapped ? 'more than ' : ''}${instances(count, `entity:${kind}`)}`,
          'Their delays and messages are not processed: start a node that serves this kind',
        ]
      : [`Messages wait for ${kind}, which no node serves`, 'Check the name, or start a node'];
  return { kind: 'unserved', title, detail, since: null, place: {} };
}
