/** Lays out the problems that were found in kinds for `ls` and `doctor`. */

import { ClusterError } from '../../errors.ts';
import { scheduledKindOf } from '../../inventory/schedules.ts';
import type { Unserved } from '../../inventory/stored.ts';
import { condensed, type SharedHalt } from '../../operations/diagnosis/condensed.ts';
import {
  type MachineFinding,
  machineFindingsIn,
} from '../../operations/diagnosis/machine-findings.ts';
import {
  ABANDONED_REMEDY,
  atMostOnceRemedy,
  causeFilter,
  machineWording,
  misspeltRemedy,
  sharedHaltWording,
  waitingWorkText,
} from '../../operations/diagnosis/machine-wording.ts';
import { TERMINAL } from '../../operations/diagnosis/wording.ts';
import { outputChoiceLines } from '../../operations/interventions.ts';
import { type MachineTotal, unservedOf } from '../../operations/inventory/totals.ts';
import { typableCause } from '../../operations/selection.ts';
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
  /** For halted and unreadable entities, the most frequent first, and for some blocked keys. */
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

function unservedTrouble(unserved: Unserved): KindTrouble {
  return troubleOf({ type: 'unserved', machine: `entity:${unserved.kind}`, ...unserved }, 0);
}

function troubleOf(finding: Worded, now: number): KindTrouble {
  const { title, evidence, remedy } = machineWording(finding, now, TERMINAL);
  return {
    trouble: finding.type,
    kind: kindOfMachine(finding.machine) ?? finding.machine,
    count: countOf(finding),
    ...(finding.type === 'unserved' && finding.isCapped && { isCapped: true }),
    says: [title, ...evidence].join('; '),
    causes: causesOf(finding),
    remedy,
  };
}

function causesOf(finding: Worded): KindTrouble['causes'] {
  if (finding.type !== 'blocked_keys') return 'causes' in finding ? finding.causes : [];
  return [...Map.groupBy(finding.keys, ({ error }) => error)].map(([text, same]) => {
    return { text, count: same.length, keys: same.map(({ key }) => key) };
  });
}

function countOf(finding: Worded): number {
  if (finding.type === 'failed_attempts') return finding.attempts;
  if (finding.type === 'feed') return finding.waiting;
  return 'count' in finding ? finding.count : 1;
}

const IF_RETRY_FAILS =
  'If a retry cannot succeed, as after an `atMostOnce` call, end the step with `chartmesh resolve`, or cancel with `chartmesh retry --event`.';

/** The causes of halts that a plain retry does not end. */
export interface SampledCauses {
  /** Their entities have kept the output of a successful step. */
  readonly withOutputs: ReadonlySet<KindTrouble['causes'][number]>;
  /** Their entities have made an `atMostOnce` call whose outcome is unknown. */
  readonly atMostOnce: ReadonlySet<KindTrouble['causes'][number]>;
}

/** Advises against a retry for the entities that have halted in an `atMostOnce` call. */
export function withSampledRemedy(
  trouble: KindTrouble,
  { atMostOnce }: SampledCauses,
): KindTrouble {
  const { kind, count, causes, remedy } = trouble;
  const calls = causes.filter((cause) => atMostOnce.has(cause));
  const [key] = calls[0]?.keys ?? [];
  if (key === undefined) return trouble;
  const own = atMostOnceRemedy(`${kind}/${key}`);
  const others = calls.reduce((left, cause) => left - cause.count, count);
  return { ...trouble, remedy: others > 0 ? `${own}. For the other entities: ${remedy}` : own };
}

/**
 * Formats the problems for `doctor`. A cause that has halted entities of several kinds is listed
 * only once.
 */
export function troubleLines(
  machines: readonly MachineTotal[],
  now: number,
  unserved: readonly Unserved[],
  sampled: SampledCauses,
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
    ...shared.map((halt) => sharedLines(halt, sampled)),
    ...(group ? [[group.message, ...group.items, group.hint]] : []),
    ...own.map((each) => [each.says, ...causeLines(each), ...remedyLines(each, sampled)]),
  ];
  return blocks.flatMap((lines) => lines.map((line, at) => (at === 0 ? line : `  ${line}`)));
}

function remedyLines(trouble: KindTrouble, sampled: SampledCauses): readonly string[] {
  const { kind, count, causes, remedy } = withSampledRemedy(trouble, sampled);
  const advisesResolve = remedy !== trouble.remedy || remedy === ABANDONED_REMEDY;
  if (trouble.trouble !== 'halted' || advisesResolve) return [remedy];
  const withOutputs = causes.filter((cause) => sampled.withOutputs.has(cause));
  if (withOutputs.length === 0) return [remedy, IF_RETRY_FAILS];
  const lines = withOutputs.flatMap(({ text }) =>
    outputLines(`chartmesh retry ${quoted(kind)} ${causeFilter(text)}`),
  );
  const others = withOutputs.reduce((left, cause) => left - cause.count, count);
  // The general retry command also selects the entities with kept outputs, so it needs
  // `--outputs use` in case those are from another version.
  return [...lines, ...(others > 0 ? [`${remedy} --outputs use`] : []), IF_RETRY_FAILS];
}

function outputLines(command: string): readonly string[] {
  const choices = outputChoiceLines(command).map((line) => `  ${line}`);
  return ['A step has succeeded, and its output is kept. Retry in one of two ways:', ...choices];
}

function sharedLines(halt: SharedHalt, sampled: SampledCauses): readonly string[] {
  const kinds = halt.parts.map(({ machine, cause }) => {
    const kind = kindOfMachine(machine) ?? machine;
    return `${kind}: ${cause.count.toLocaleString('en')} halted (${cause.count > 1 ? 'such as ' : ''}${kind}/${cause.keys[0]})`;
  });
  const { title, remedy } = sharedHaltWording(halt, TERMINAL);
  const call = halt.parts.find(({ cause }) => sampled.atMostOnce.has(cause));
  const hasOutputs = halt.parts.some(({ cause }) => sampled.withOutputs.has(cause));
  const warning = call && atMostOnceRemedy(`${kindOfMachine(call.machine)}/${call.cause.keys[0]}`);
  if (warning && halt.parts.every(({ cause }) => sampled.atMostOnce.has(cause))) {
    return [title, ...kinds, warning];
  }
  const advice = hasOutputs ? outputLines(`chartmesh retry ${causeFilter(halt.text)}`) : [remedy];
  return [title, ...kinds, ...advice, warning ?? IF_RETRY_FAILS];
}

function causeLines({ trouble, kind, causes, count: all }: KindTrouble): readonly string[] {
  const lines = causes.map(({ text, count, keys: [key] }) => {
    return `${count.toLocaleString('en')} by: ${typableCause(text)} (${count > 1 ? 'such as ' : ''}${kind}/${key})`;
  });
  // The nodes group a limited number of errors, and the rest may have quite another cause.
  const rest = all - causes.reduce((sum, { count }) => sum + count, 0);
  if (lines.length === 0 || rest <= 0) return lines;
  const list =
    trouble === 'blocked_keys'
      ? `chartmesh items ${quoted(kind)}`
      : `chartmesh ls entities ${quoted(kind)} --halted`;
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
