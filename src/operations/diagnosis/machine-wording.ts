/** The title and the remedy of each problem in a kind or another machine. */

import { DEBOUNCED_SUFFIX } from '../../durable/record/debounced-parent.ts';
import { FAILED_MIGRATION, REMOVED, UNREADABLE_RECORD } from '../../errors/matched-texts.ts';
import type { Cause } from '../../inventory/causes.ts';
import { scheduledKindOf, schedulerIdOf } from '../../inventory/schedules.ts';
import { describeShortening } from '../../inventory/shortening.ts';
import type { Unserved } from '../../inventory/stored.ts';
import { DURABLE } from '../../limits/durable.ts';
import { durationText, elapsedText } from '../../support/durations.ts';
import { plural } from '../../support/plurals.ts';
import { quoted } from '../../support/shell.ts';
import { typableCause } from '../selection.ts';
import type { SharedHalt } from './condensed.ts';
import type { MachineFinding } from './machine-findings.ts';
import { type Audience, someNames, type Wording } from './wording.ts';

type Finding<TType extends MachineFinding['type']> = Extract<MachineFinding, { type: TType }>;

const number = (count: number) => count.toLocaleString('en');

/** A kind is named without its prefix. Other machines keep theirs, as in the table of `ls`. */
const subjectOf = (machine: string) => machine.replace(/^entity:/, '');

export function machineWording(finding: MachineFinding, now: number, to: Audience): Wording {
  const kind = subjectOf(finding.machine);
  const name = quoted(kind);
  const isConsole = to.tool === 'console';
  const says = (what: string, remedy: string, ...evidence: string[]): Wording => ({
    title: `${kind}: ${what}`,
    evidence,
    remedy,
  });
  switch (finding.type) {
    case 'unserved':
      return unservedWording(finding);
    case 'uncounted':
      return says(
        'its store does not answer in time, so problems may be hidden',
        `${UNCOUNTED_ADVICE}.`,
        finding.countedAt === null ? 'its counts are unknown' : 'its last counts are shown',
      );
    case 'retention': {
      const { problem, remedy } = describeShortening(finding);
      return says(problem, remedy);
    }
    case 'schedule_paused':
      return says(
        `its schedule has been paused for ${elapsedText(now - finding.since)}`,
        isConsole
          ? 'Its scheduled runs are skipped until it is resumed.'
          : `Its scheduled runs are skipped. To resume it, run: chartmesh send ${quoted(schedulerIdOf(kind))} resume`,
      );
    case 'schedules_differ':
      return says(
        `the nodes have different schedules: ${finding.patterns}`,
        'Only the schedule of the node that runs the scheduler applies. Finish the deploy.',
      );
    case 'not_durable':
    case 'left_behind':
      return { title: `${finding.entity}: ${finding.text}`, evidence: [], remedy: finding.remedy };
    case 'versions_differ':
      return says(
        `the nodes have different versions: ${finding.versions}`,
        `The nodes with the highest version take over all entities of the kind. Finish the deploy. Until then, none run on ${someNames(finding.idle)}. To roll back, stop the newer nodes first.`,
      );
    case 'feeds_differ':
      return says(
        `the feed ${finding.feed} is not declared on ${finding.nodes.join(', ')}`,
        `Finish the deploy. A new feed may have missed transitions, so afterwards run: chartmesh backfill ${name} ${quoted(finding.feed)}`,
      );
    case 'halted': {
      const abandoned = finding.causes.filter(({ text }) => isAbandonment(text));
      const areAll = abandoned.reduce((sum, { count }) => sum + count, 0) >= finding.count;
      const remedy = areAll ? ABANDONED_REMEDY : retryRemedy(`${name} --halted`, to);
      return says(`${number(finding.count)} halted`, remedy);
    }
    case 'unreadable':
      return says(`${number(finding.count)} unreadable`, unreadableRemedy(finding.causes));
    case 'removed_state':
      return says(
        `${atLeast(finding)} in the state ${finding.state}, which the machine no longer has`,
        'They take no events, and a retry fails. Run `chartmesh check MODULE`, with the file that exports the kind, and deploy the migration that it advises.',
        `such as ${kind}/${to.quote(finding.key)}`,
      );
    case 'blocked_keys': {
      const { count, keys } = finding;
      const id = keys[0] ? quoted(`${kind}/${keys[0].key}`) : `${name}/KEY`;
      const all = count > 1 ? `. To resume all: chartmesh send ${name} resume --state blocked` : '';
      return says(
        `${number(count)} ${plural(count, 'key is', 'keys are')} blocked by an item without retries left`,
        isConsole
          ? 'Open a key, fix the cause or drop the item, and then resume the key.'
          : `Fix the cause, or drop the item with \`chartmesh items ${id} --drop ID\`. Then run: chartmesh resume ${id}${all}`,
        ...keys
          .slice(0, isConsole ? 1 : 0)
          .map(({ key, error }) => `key ${to.quote(key)}: ${to.quote(error)}`),
      );
    }
    case 'dead_letters':
      return says(
        `${number(finding.count)} in the dead letters`,
        isConsole
          ? 'These messages were refused. Resend those that should still run, and discard the others.'
          : `See them with: chartmesh ls dead-letters ${name}`,
      );
    case 'failed_attempts': {
      const { step, attempts, since, at, key, error } = finding;
      // The entity may have used up its retries since, and halted.
      const check = ` To see whether another attempt follows, run: chartmesh show ${quoted(`${kind}/${key}`)}`;
      return says(
        `${number(attempts)} failed ${plural(attempts, 'attempt')} of the step ${step} in the last ${elapsedText(now - since)}`,
        `Fix the cause if it persists.${isConsole ? '' : check}`,
        `the latest, ${elapsedText(now - at)} ago: ${to.quote(error)} (${kind}/${to.quote(key)})`,
      );
    }
    case 'failed_jobs':
      return failedJobsWording(finding, now, to);
    case 'late':
      return says(
        `${atLeast(finding)} with a delay or message that is overdue, by up to ${elapsedText(now - (finding.since ?? now))}`,
        'Check the load of the nodes and the store, `maxAwake`, and open transactions. If you post with plain SQL, check the value of the `cluster` column.',
      );
    case 'stuck': {
      const { state, declaredMs } = finding;
      const filters = `--state ${quoted(state)} --older ${Math.floor(declaredMs / 1_000)}s`;
      const inTerminal =
        kind === finding.machine
          ? 'See them in the console: chartmesh console'
          : `If their work hangs, run: chartmesh retry ${name} ${filters} --restart`;
      return says(
        `${atLeast(finding)} in ${state} for more than ${durationText(declaredMs)}`,
        isConsole ? 'Open one of them to see what it waits for.' : inTerminal,
      );
    }
    case 'feed':
      return feedWording(finding, now, to);
    case 'long_states':
      return says(
        `${number(finding.count)} have a state of more than ${number(DURABLE.maxStateBytes)} bytes, and never count as stuck`,
        'Find waiting entities with `ls entities --state S --older TIME`, or shorten the state names.',
      );
    case 'old_versions':
      return says(
        `${number(finding.count)} of old versions`,
        'Run `chartmesh migrate MODULE`, with the file that exports the kind, before you remove the migration for their version.',
      );
  }
}

/** `repair` changes only the context, so it helps neither a removed state nor a damaged record. */
function unreadableRemedy(causes: readonly Cause[]): string {
  const remedies = causes.map(({ text }) => {
    if (!text.startsWith(UNREADABLE_RECORD))
      return 'If a record is damaged, restore it from a backup, or delete its entity with `chartmesh forget`.';
    return text.includes(FAILED_MIGRATION)
      ? 'Correct the migration, or give it the values that it needs with `chartmesh repair`.'
      : READABLE_REMEDY;
  });
  return [...new Set(remedies)].join(' ') || READABLE_REMEDY;
}

const READABLE_REMEDY = 'Deploy code that can read these records, as their cause advises.';

export const UNCOUNTED_ADVICE =
  'Check the load of its nodes and of its store, and the locks of that store';

/** Whether the cause of a halt is the deletion of an entity for which the halted one waited. */
export const isAbandonment = (cause: string): boolean => cause.includes(REMOVED);

export const ABANDONED_REMEDY =
  'A retry would halt again, because the awaited entity has been deleted. Use `resolve` to give each invocation the outcome that it should have had.';

export function sharedHaltWording({ text, count }: SharedHalt, to: Audience): Wording {
  const title = `${number(count)} halted by: ${to.quote(typableCause(text))}`;
  const remedy = isAbandonment(text) ? ABANDONED_REMEDY : retryRemedy(causeFilter(text), to);
  return { title, evidence: [], remedy };
}

/**
 * The remedy for halts in an `atMostOnce` call, which a retry of many entities never repeats. The
 * console passes no `example`, because it links to the entities.
 */
export function atMostOnceRemedy(example?: string): string {
  const how = example
    ? `\`chartmesh resolve\`. To see the call, run: chartmesh show ${quoted(example)}`
    : 'Resolve on its page.';
  return `An \`atMostOnce\` call may have taken effect. Ask the provider about each such entity, and record the outcome with ${how}`;
}

/** `selection` contains the arguments with which `chartmesh retry` selects the entities. */
function retryRemedy(selection: string, { tool }: Audience): string {
  return `Fix the cause, then ${tool === 'console' ? 'retry.' : `run: chartmesh retry ${selection}`}`;
}

/** A separate argument that begins with a dash would be read as an option. */
export function causeFilter(text: string): string {
  return `--cause${text.startsWith('-') ? '=' : ' '}${quoted(typableCause(text))}`;
}

function atLeast({ count, isAtLeast }: { count: number; isAtLeast: boolean }): string {
  return `${number(count)}${isAtLeast ? ' or more' : ''}`;
}

function failedJobsWording(finding: Finding<'failed_jobs'>, now: number, to: Audience): Wording {
  const { latest, isDebounced, count } = finding;
  const kind = subjectOf(finding.machine);
  const [name, keys] = [quoted(kind), quoted(kind + DEBOUNCED_SUFFIX)];
  const what = isDebounced ? `debounced ${plural(count, 'key is', 'keys are')} stale` : 'failed';
  const fix = isDebounced
    ? `List the keys with \`chartmesh ls entities ${keys} --state stale\`. If the job of a key is gone, post \`run\` with its current input, or \`cancel\`. Otherwise fix`
    : 'Fix';
  return {
    title: `${kind}: ${atLeast(finding)} ${what}`,
    evidence: latest
      ? [
          `the latest, ${elapsedText(now - latest.at)} ago in ${latest.step}: ${to.quote(latest.error)} (${kind}/${to.quote(latest.key)})`,
        ]
      : [],
    remedy:
      to.tool === 'console'
        ? retryRemedy('', to)
        : `See their errors with \`chartmesh ls entities ${name} --failed\`. ${fix} the cause, then run: chartmesh retry ${isDebounced ? keys : name} --failed`,
  };
}

function feedWording(finding: Finding<'feed'>, now: number, to: Audience): Wording {
  const { name: feed, waiting, heldUp, since, keys = [], failure } = finding;
  const kind = subjectOf(finding.machine);
  const ids = keys.map((key) => `${kind}/${to.quote(key)}`).join(', ');
  const examples = ids && ` for ${ids}${heldUp > keys.length ? ' and others' : ''}`;
  const latest = failure
    ? `The latest error, ${elapsedText(now - failure.at)} ago: ${to.quote(failure.error)} (${kind}/${to.quote(failure.key)})`
    : 'The nodes that consume the feed log the error.';
  const drop = `chartmesh drop-feed ${quoted(kind)} ${quoted(feed)}`;
  return {
    title: `${kind}: ${number(waiting)} entries wait for the feed ${feed}, the oldest for ${elapsedText(now - (since ?? now))}`,
    evidence: [],
    remedy:
      heldUp > 0
        ? `Its handler fails${examples}. ${latest}`
        : `Check its consumer. If the feed is no longer used, run: ${drop}`,
  };
}

function unservedWording({ kind, count, isCapped, queue }: Unserved): Wording {
  const [what, remedy] =
    count > 0
      ? [
          `${number(count)}${isCapped ? '+' : ''} in the store, and no node serves them`,
          unservedRemedy(kind),
        ]
      : [
          'messages wait for this kind, and no node serves it',
          `Start a node that serves this kind. If the kind was moved with \`chartmesh move\`, pass it the new store. If the name is misspelt, ${misspeltRemedy(quoted(kind))}`,
        ];
  return { title: `${kind}: ${what}${waitingWorkText({ queue })}`, evidence: [], remedy };
}

function unservedRemedy(kind: string): string {
  const scheduled = scheduledKindOf(kind);
  if (scheduled === null)
    return 'Their delays and messages are not processed. Start a node that serves this kind.';
  const retire = `\`chartmesh send ${quoted(schedulerIdOf(scheduled))} pause\` and \`chartmesh forget ${quoted(scheduled)} --older 0s\``;
  return `Start a node that serves this kind, or ${scheduled} if that is a cron job. The job's latest missed run then starts. To retire the job and erase its runs, serve it once with an empty step, and run ${retire}.`;
}

/** Empty if no job waits or was interrupted. */
export function waitingWorkText({ queue }: Pick<Unserved, 'queue'>): string {
  if (!queue || queue.queued.count + queue.running.count + queue.creations.waiting === 0) return '';
  const { queued, running: interrupted, delayed, creations } = queue;
  const added = { count: creations.waiting, isCapped: creations.isCapped };
  const parts = Object.entries({ queued, interrupted, delayed, 'new in the inbox': added })
    .filter(([, { count }]) => count > 0)
    .map(
      ([what, { count, isCapped }]) =>
        `${count.toLocaleString('en')}${isCapped ? '+' : ''} ${what}`,
    );
  return ` (${parts.join(', ')})`;
}

export function misspeltRemedy(name: string): string {
  return `correct the sender, and serve that name with a machine that forwards the messages. To delete its jobs instead, serve it with \`createMachine({})\`, and run \`chartmesh forget ${name} --older 0s --purge\` until none is left.`;
}
