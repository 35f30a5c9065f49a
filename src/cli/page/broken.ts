/** What is broken in the kinds of entities. The page leads with it. */

import { shortened } from '../../errors/short-text.ts';
import type { Cause } from '../../inventory/causes.ts';
import {
  LAGGING_MS,
  MAX_MESSAGES,
  type StoredTrouble,
  type Unserved,
} from '../../inventory/stored.ts';
import { unservedOf } from '../inventory/totals.ts';
import { instances, type PageFinding, several, titleOf } from './sentences.ts';
import type { MachineTotal } from './source.ts';

/** Of one kind on the first page. Its own page has more. */
const MAX_CAUSES = 3;
const MAX_CAUSE_LENGTH = 160;

/** The same for all unreadable entities, and said by the word. */
const PREFACE = /^The stored entity cannot be restored: (?:.*? does not fit the machine: )?/;

type Counted = readonly [count: number, finding: PageFinding];

/** First the entities that stand still, the largest cause first, whatever its kind. */
export function brokenIn(machines: readonly MachineTotal[], now: number): readonly PageFinding[] {
  const stopped = machines.flatMap(stoppedOf).sort(([a], [b]) => b - a);
  return [
    ...unservedOf(machines).map(withoutNode),
    ...stopped.map(([, finding]) => finding),
    ...machines.flatMap(uncountedOf),
    ...machines.flatMap(failingOf),
    ...machines.flatMap(({ machine, trouble }) => (trouble ? behindOf(machine, trouble, now) : [])),
  ];
}

export const causeText = ({ text }: Cause): string => text.replace(PREFACE, '');

function stoppedOf({ machine, halted, trouble }: MachineTotal): readonly Counted[] {
  const counted = (count: number, title: string, detail: string): Counted => [
    count,
    { kind: 'halted', title, detail, since: null, place: { machine } },
  ];
  const areHalted = (count: number) => (count === 1 ? 'is halted' : 'are halted');
  // A released node reports no causes.
  if (trouble === undefined) {
    const title = `${instances(halted, machine)} ${areHalted(halted)}`;
    const detail = 'The machine threw an error: fix the cause, then retry';
    return halted > 0 ? [counted(halted, title, detail)] : [];
  }
  const named = trouble.causes.slice(0, MAX_CAUSES).map((cause) => {
    const { count, isUnreadable } = cause;
    const why = shortened(causeText(cause), MAX_CAUSE_LENGTH);
    const title = `${instances(count, machine)} ${isUnreadable ? 'unreadable' : 'halted'}: ${why}`;
    const remedy = isUnreadable ? 'Correct the migration, or roll back' : 'Correct it, then retry';
    return counted(count, title, remedy);
  });
  const rest = named.reduce((left, [count]) => left - count, trouble.halted + trouble.unreadable);
  if (rest <= 0) return named;
  const title = `${instances(rest, machine)} ${areHalted(rest)} with other errors`;
  return [...named, counted(0, title, 'The page of the kind has more causes')];
}

function withoutNode({ kind, count }: Unserved): PageFinding {
  const [title, detail] =
    count > 0
      ? [
          `No node serves ${instances(count, `entity:${kind}`)}`,
          'Their delays and messages wait: start a node with this kind',
        ]
      : [`Messages wait for ${kind}, which no node serves`, 'Check the name, or start a node'];
  return { kind: 'halted', title, detail, since: null, place: {} };
}

function uncountedOf({ machine, total }: MachineTotal): readonly PageFinding[] {
  if (total !== null) return [];
  const title = `The store of ${titleOf(machine)} does not answer in time`;
  const detail = 'Only awake entities are counted, and trouble may be hidden';
  return [{ kind: 'mute', title, detail, since: null, place: { machine } }];
}

function failingOf({ machine, failing = [] }: MachineTotal): readonly PageFinding[] {
  return failing.map(({ step, attempts, since, key, error }) => ({
    kind: 'failing',
    title: `${several(attempts, 'failed attempt')} of the step ${step} in ${titleOf(machine)}`,
    detail: `The latest: ${shortened(error, MAX_CAUSE_LENGTH)}`,
    since,
    place: { machine, key },
  }));
}

function behindOf(machine: string, trouble: StoredTrouble, now: number): readonly PageFinding[] {
  const { deadLetters, late, lateSince, feeds } = trouble;
  const [kind, place] = [titleOf(machine), { machine }];
  const found: PageFinding[] = [];
  if (deadLetters > 0) {
    const title = `${several(deadLetters, 'dead letter')} of ${kind}`;
    const detail = 'Refused messages: remove the cause, then send them again';
    found.push({ kind: 'dead', title, detail, since: null, place });
  }
  if (late > 0) {
    const many = `${late >= MAX_MESSAGES ? 'At least ' : ''}${instances(late, machine)}`;
    const title = `${many} ${late === 1 ? 'has' : 'have'} a late delay or message`;
    const detail = 'The nodes or the store do not keep up, or a post names a wrong cluster';
    found.push({ kind: 'late', title, detail, since: lateSince, place });
  }
  for (const { name, waiting, heldUp, since } of feeds) {
    if (heldUp === 0 && now - (since ?? now) < LAGGING_MS) continue;
    const title = `The feed ${name} of ${kind} is ${several(waiting, 'step')} behind`;
    const detail =
      heldUp > 0
        ? `Its handler fails for ${instances(heldUp, machine)}`
        : 'Its handler is slow, or no node consumes it';
    found.push({ kind: 'late', title, detail, since, place });
  }
  return found;
}
