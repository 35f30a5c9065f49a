/** Turns the problems that were found in kinds into messages for `ls` and `doctor`. */

import { DEBOUNCED_SUFFIX } from '../../durable/record/debounced-parent.ts';
import { ClusterError } from '../../errors.ts';
import type { Cause } from '../../inventory/causes.ts';
import { scheduledKindOf, schedulerIdOf } from '../../inventory/schedules.ts';
import { describeShortening } from '../../inventory/shortening.ts';
import type { Unserved } from '../../inventory/stored.ts';
import { DURABLE } from '../../limits/durable.ts';
import { condensed, type SharedHalt } from '../../operations/diagnosis/condensed.ts';
import {
  type MachineFinding,
  machineFindingsIn,
} from '../../operations/diagnosis/machine-findings.ts';
import { someNames } from '../../operations/diagnosis/service-findings.ts';
import { outputChoiceLines } from '../../operations/interventions.ts';
import { type MachineTotal, unservedOf } from '../../operations/inventory/totals.ts';
import { typableCause } from '../../operations/selection.ts';
import { durationText, elapsedText } from '../../support/durations.ts';
import { plural } from '../../support/plurals.ts';
import { quoted } from '../../support/shell.ts';
import { kindOfMachine } from '../call/kind-names.ts';
import { GroupedError } from '../terminal/failures.ts';

/**
 * The findings that this file describes. `uncounted` (a store does not answer) is excluded, because
 * each command reports it in its own way.
 */
type Worded = Exclude<MachineFinding, { type: 'uncounted' }>;

export interface KindTrouble {
  readonly trouble: Worded['type'];
  readonly kind: string;
  readonly count: number;
  /** Set if there are more than `count`. */
  readonly isCapped?: boolean;
  readonly says: string;
  /** For halted and unreadable entities, the most frequent first. */
  readonly causes: readonly {
    readonly text: string;
    readonly count: number;
    readonly keys: readonly string[];
  }[];
  readonly remedy: string;
}

/**
 * Lists the problems kind by kind, the worst of each kind first. `unserved` adds the unserved kinds
 * that the caller has read directly from a store.
 */
export function troublesIn(
  machines: readonly MachineTotal[],
  now: number,
  unserved: readonly Unserved[] = [],
): readonly KindTrouble[] {
  return machineFindingsIn(machines, now, unserved).flatMap((finding) =>
    finding.type === 'uncounted' ? [] : troubleOf(finding, now),
  );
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

function misspeltRemedy(name: string): string {
  return `correct the sender, and serve that name with a machine that forwards the messages. To delete its jobs instead, serve it with \`createMachine({})\`, and run \`chartmesh forget ${name} --older 0s --purge\` until none is left.`;
}

/**
 * Unserved kinds are grouped into one warning from this number on. Fewer are reported one by one,
 * each with a command that can be copied.
 */
const MIN_GROUP = 3;

/**
 * Sorts unserved kinds, and groups those that share a remedy. Schedulers are never grouped, because
 * each needs its own remedy.
 */
function groupUnserved(kinds: readonly Unserved[]) {
  const sorted = kinds.toSorted((a, b) => a.kind.localeCompare(b.kind, 'en', { numeric: true }));
  const alike = sorted.filter(({ kind }) => scheduledKindOf(kind) === null);
  if (alike.length < MIN_GROUP) return { group: null, singles: sorted };
  const items = alike.map(({ kind, count, isCapped, queue }) => {
    const stored = `${count.toLocaleString('en')}${isCapped ? '+' : ''} in the store`;
    return `${kind}: ${count > 0 ? stored : 'only messages'}${waitingWorkText({ queue })}`;
  });
  const start = 'Start nodes that serve these kinds';
  const remedy = alike.some(({ count }) => count === 0)
    ? `${start}. If a kind was moved with \`chartmesh move\`, pass it the new store. If a name is misspelt, ${misspeltRemedy('KIND')}`
    : `${start}.`;
  const says = `no node serves ${alike.length} kinds, so their delays and messages wait`;
  const singles = sorted.filter((each) => !alike.includes(each));
  return { group: new GroupedError(says, items, remedy), singles };
}

function unservedTrouble({ kind, count, isCapped, queue }: Unserved): KindTrouble {
  const [says, remedy] =
    count > 0
      ? [
          `${kind}: ${count.toLocaleString('en')}${isCapped ? '+' : ''} in the store, and no node serves them`,
          unservedRemedy(kind),
        ]
      : [
          `${kind}: messages wait for this kind, and no node serves it`,
          `Start a node that serves this kind. If the kind was moved with \`chartmesh move\`, pass it the new store. If the name is misspelt, ${misspeltRemedy(quoted(kind))}`,
        ];
  return {
    trouble: 'unserved',
    kind,
    count,
    ...(isCapped && { isCapped }),
    says: says + waitingWorkText({ queue }),
    causes: [],
    remedy,
  };
}

function troubleOf(finding: Worded, now: number): KindTrouble {
  const { type: trouble, machine } = finding;
  const kind = kindOfMachine(machine) ?? machine;
  const name = quoted(kind);
  const one = (count: number, what: string, remedy: string): KindTrouble => {
    const causes = 'causes' in finding ? finding.causes : [];
    const says = `${kind}: ${count.toLocaleString('en')} ${what}`;
    return { trouble, kind, count, says, causes, remedy };
  };
  switch (finding.type) {
    case 'unserved':
      return unservedTrouble(finding);
    case 'retention': {
      const { problem, remedy } = describeShortening(finding);
      return { trouble, kind, count: 1, says: `${kind}: ${problem}`, causes: [], remedy };
    }
    case 'schedule_paused': {
      const says = `${kind}: its schedule has been paused for ${elapsedText(now - finding.since)}`;
      const remedy = `Its scheduled runs are skipped. To resume it, run: chartmesh send ${quoted(schedulerIdOf(kind))} resume`;
      return { trouble, kind, count: 1, says, causes: [], remedy };
    }
    case 'schedules_differ': {
      const says = `${kind}: the nodes have different schedules: ${finding.patterns}`;
      const remedy =
        'Only the schedule of the node that runs the scheduler applies. Finish the deploy.';
      return { trouble, kind, count: 1, says, causes: [], remedy };
    }
    case 'not_durable':
    case 'left_behind': {
      const says = `${finding.entity}: ${finding.text}`;
      return { trouble, kind, count: 1, says, causes: [], remedy: finding.remedy };
    }
    case 'versions_differ': {
      const says = `${kind}: the nodes have different versions: ${finding.versions}`;
      const remedy = `The nodes with the highest version take over all entities of the kind. Finish the deploy. Until then, none run on ${someNames(finding.idle)}. To roll back, stop the newer nodes first.`;
      return { trouble, kind, count: 1, says, causes: [], remedy };
    }
    case 'feeds_differ': {
      const says = `${kind}: the feed ${finding.feed} is not declared on ${finding.nodes.join(', ')}`;
      const remedy = `Finish the deploy. A new feed may have missed transitions, so afterwards run: chartmesh backfill ${name} ${quoted(finding.feed)}`;
      return { trouble, kind, count: 1, says, causes: [], remedy };
    }
    case 'halted':
      return one(
        finding.count,
        'halted',
        `Fix the cause, then run: chartmesh retry ${name} --halted`,
      );
    case 'unreadable':
      return one(
        finding.count,
        'unreadable',
        'Deploy code that can read these records, as their cause advises, or use `chartmesh repair`.',
      );
    case 'dead_letters':
      return one(
        finding.count,
        'in the dead letters',
        `See them with: chartmesh ls dead-letters ${name}`,
      );
    case 'failed_attempts': {
      const { step, attempts, since, at, key, error } = finding;
      const what = `failed ${plural(attempts, 'attempt')} of the step ${step} in the last ${elapsedText(now - since)}`;
      const latest = `the latest, ${elapsedText(now - at)} ago: ${error} (${kind}/${key})`;
      // The entity may have used up its retries since, and halted.
      const remedy = `Fix the cause if it persists. To see whether another attempt follows, run: chartmesh show ${quoted(`${kind}/${key}`)}`;
      return one(attempts, `${what}; ${latest}`, remedy);
    }
    case 'failed_jobs': {
      const { latest } = finding;
      const detail = latest
        ? `; the latest, ${elapsedText(now - latest.at)} ago in ${latest.step}: ${latest.error} (${kind}/${latest.key})`
        : '';
      const keys = quoted(kind + DEBOUNCED_SUFFIX);
      const next = `then run: chartmesh retry ${finding.isDebounced ? keys : name} --failed`;
      const what = finding.isDebounced
        ? `debounced ${plural(finding.count, 'key is', 'keys are')} stale`
        : 'failed';
      const fix = finding.isDebounced
        ? `List the keys with \`chartmesh ls entities ${keys} --state stale\`. If the job of a key is gone, post \`run\` with its current input, or \`cancel\`. Otherwise fix`
        : 'Fix';
      const remedy = `See their errors with \`chartmesh ls entities ${name} --failed\`. ${fix} the cause, ${next}`;
      return one(finding.count, `${finding.isAtLeast ? 'or more ' : ''}${what}${detail}`, remedy);
    }
    case 'late':
      return one(
        finding.count,
        `with a delay or message that is overdue, by up to ${elapsedText(now - (finding.since ?? now))}`,
        'Check the load of the nodes and the store, `maxAwake`, and open transactions. If you post with plain SQL, check the value of the `cluster` column.',
      );
    case 'stuck': {
      const { count, state, declaredMs } = finding;
      const filters = `--state ${quoted(state)} --older ${Math.floor(declaredMs / 1_000)}s`;
      const remedy =
        kind === machine
          ? 'See them in the console: chartmesh console'
          : `If their work hangs, run: chartmesh retry ${name} ${filters} --restart`;
      return one(count, `in ${state} for more than ${durationText(declaredMs)}`, remedy);
    }
    case 'feed': {
      const { name: feed, waiting, heldUp, since, keys = [], failure } = finding;
      const what = `entries wait for the feed ${feed}, the oldest for ${elapsedText(now - (since ?? now))}`;
      const ids = keys.map((key) => `${kind}/${key}`).join(', ');
      const examples = ids && ` for ${ids}${heldUp > keys.length ? ' and others' : ''}`;
      const latest = failure
        ? `The latest error, ${elapsedText(now - failure.at)} ago: ${failure.error} (${kind}/${failure.key})`
        : 'The nodes that consume the feed log the error.';
      const drop = `chartmesh drop-feed ${name} ${quoted(feed)}`;
      const remedy =
        heldUp > 0
          ? `Its handler fails${examples}. ${latest}`
          : `Check its consumer. If the feed is no longer used, run: ${drop}`;
      return one(waiting, what, remedy);
    }
    case 'long_states':
      return one(
        finding.count,
        `have a state of more than ${DURABLE.maxStateBytes.toLocaleString('en')} bytes, and never count as stuck`,
        'Find waiting entities with `ls entities --state S --older TIME`, or shorten the state names.',
      );
    case 'old_versions':
      return one(
        finding.count,
        'of old versions',
        'Run `chartmesh migrate MODULE`, with the file that exports the kind, before you remove the migration for their version.',
      );
  }
}

const IF_RETRY_FAILS =
  'If a retry cannot succeed, as after an `atMostOnce` call, end the step with `chartmesh resolve`, or cancel with `chartmesh retry --event`.';

/**
 * Formats the problems for `doctor`. A cause that has halted entities of several kinds is listed
 * only once. `withOutputs` contains the causes whose entities have kept the output of a successful
 * step.
 */
export function troubleLines(
  machines: readonly MachineTotal[],
  now: number,
  unserved: readonly Unserved[],
  withOutputs: ReadonlySet<Omit<Cause, 'isUnreadable'>>,
): readonly string[] {
  const { shared, others } = condensed(machineFindingsIn(machines, now));
  const { group, singles } = groupUnserved(unservedOf(machines, unserved));
  const own = [
    ...singles.map(unservedTrouble),
    ...others.flatMap((finding) =>
      finding.type === 'uncounted' || finding.type === 'unserved' ? [] : troubleOf(finding, now),
    ),
  ];
  const blocks = [
    ...shared.map((halt) =>
      sharedLines(
        halt,
        halt.parts.some(({ cause }) => withOutputs.has(cause)),
      ),
    ),
    ...(group ? [[group.message, ...group.items, group.hint]] : []),
    ...own.map((each) => [
      each.says,
      ...causeLines(each),
      ...remedyLines(
        each,
        each.causes.filter((cause) => withOutputs.has(cause)),
      ),
      ...(each.trouble === 'halted' ? [IF_RETRY_FAILS] : []),
    ]),
  ];
  return blocks.flatMap((lines) => lines.map((line, at) => (at === 0 ? line : `  ${line}`)));
}

function remedyLines(
  { kind, count, remedy }: KindTrouble,
  withOutputs: KindTrouble['causes'],
): readonly string[] {
  if (withOutputs.length === 0) return [remedy];
  const lines = withOutputs.flatMap(({ text }) =>
    outputLines(`chartmesh retry ${quoted(kind)} ${causeFilter(text)}`),
  );
  const others = withOutputs.reduce((left, cause) => left - cause.count, count);
  // The general retry command also selects the entities with kept outputs, so it needs
  // `--outputs use` in case those are from another version.
  return others > 0 ? [...lines, `${remedy} --outputs use`] : lines;
}

function outputLines(command: string): readonly string[] {
  const choices = outputChoiceLines(command).map((line) => `  ${line}`);
  return ['A step has succeeded, and its output is kept. Retry in one of two ways:', ...choices];
}

/** A separate argument that begins with a dash would be read as an option. */
function causeFilter(text: string): string {
  return `--cause${text.startsWith('-') ? '=' : ' '}${quoted(typableCause(text))}`;
}

function sharedLines({ text, count, parts }: SharedHalt, hasOutputs: boolean): readonly string[] {
  const kinds = parts.map(({ machine, cause }) => {
    const kind = kindOfMachine(machine) ?? machine;
    return `${kind}: ${cause.count.toLocaleString('en')} halted (${cause.count > 1 ? 'such as ' : ''}${kind}/${cause.keys[0]})`;
  });
  const retry = `chartmesh retry ${causeFilter(text)}`;
  const remedy = hasOutputs ? outputLines(retry) : [`Fix the cause, then run: ${retry}`];
  return [`${count.toLocaleString('en')} halted by: ${text}`, ...kinds, ...remedy, IF_RETRY_FAILS];
}

function causeLines({ kind, causes, count: all }: KindTrouble): readonly string[] {
  const lines = causes.map(({ text, count, keys: [key] }) => {
    return `${count.toLocaleString('en')} by: ${text} (${count > 1 ? 'such as ' : ''}${kind}/${key})`;
  });
  // The nodes group a limited number of errors, and the rest may have quite another cause.
  const rest = all - causes.reduce((sum, { count }) => sum + count, 0);
  if (lines.length === 0 || rest <= 0) return lines;
  const list = `chartmesh ls entities ${quoted(kind)} --halted`;
  return [...lines, `${rest.toLocaleString('en')} not grouped; see their errors with: ${list}`];
}

/**
 * A `KindTrouble` as an error that can be printed as a warning. Its message includes the most
 * frequent cause.
 */
export class TroubleError extends ClusterError {
  readonly code = 'ENTITIES_IN_TROUBLE';
  readonly reason: KindTrouble['trouble'];
  readonly hint: string;

  constructor({ trouble, says, causes: [first, ...others], remedy }: KindTrouble) {
    const more = others.length > 0 ? ', and other causes that `chartmesh doctor` lists' : '';
    super(first ? `${says}: ${first.text}${more}` : says);
    this.reason = trouble;
    this.hint = remedy;
  }
}

/** The warnings about unserved kinds. JSON has one row for each kind. */
export function unservedWarnings(
  kinds: readonly Unserved[],
  isJson = false,
): readonly ClusterError[] {
  const { group, singles } = isJson ? { group: null, singles: kinds } : groupUnserved(kinds);
  return [
    ...(group ? [group] : []),
    ...singles.map((each) => new TroubleError(unservedTrouble(each))),
  ];
}
