/**
 * Groups the errors of many entities by cause. Messages that differ only in keys, ids and numbers
 * have one cause. HTTP statuses are the exception, because 401 and 503 need different remedies.
 */
import { shortened } from '../errors/short-text.ts';

export interface Cause {
  /** The error, with `…` wherever the entities differ. */
  readonly text: string;
  readonly isUnreadable: boolean;
  readonly count: number;
  /** The keys of some of the entities with this cause. */
  readonly keys: readonly string[];
}

/** Entities with exactly this error, and the key of one of them. */
export interface Failed {
  readonly halted: string;
  readonly isUnreadable: boolean;
  readonly count: number;
  readonly key: string;
}

const MAX_KEYS = 5;
/** If one message occurs with more statuses than this, its numbers are amounts or ids. */
const MAX_STATUSES = 6;

/** The placeholder for an entity's key. No stored string has this character. */
const KEY = '\0';
/**
 * Matches a word, including the punctuation inside ids, addresses, paths and dates. The group makes
 * `split` keep the words.
 */
const WORD = /([\p{L}\p{N}_\0]+(?:[-.,:@/+]+[\p{L}\p{N}_\0]+)*)/u;
const LETTER = /[\p{L}\p{N}]/u;
/**
 * Matches a word that varies: one with the key, a digit or an `@`, or an id such as `ch_KqzTxWbn`.
 */
const VARYING = /[\0\d@]|^[a-z]+_(?=.*[a-z])(?=.*[A-Z])[A-Za-z]{8,}$/;
const STATUS = /^[45]\d\d$/;

interface Member extends Failed {
  /** The message, split at its words. `varying` has the indexes of the pieces that may differ. */
  readonly pieces: readonly string[];
  readonly varying: readonly number[];
}

/** Returns the causes, the one with the most entities first. */
export function causesOf(failed: readonly Failed[]): readonly Cause[] {
  return groupsBy(failed.map(memberOf), shapeOf)
    .flatMap(byStatus)
    .map(causeOf)
    .sort((a, b) => b.count - a.count);
}

/** Groups the causes of several kinds by the same rules. */
export function sharedCauses<T extends { readonly cause: Cause }>(all: readonly T[]) {
  const byMember = new Map(
    all.map((each, index) => {
      const {
        text,
        keys: [key = ''],
        ...counted
      } = each.cause;
      // Replace each `…` by a distinct number, so that it is again recognized as a varying word.
      return [memberOf({ ...counted, key, halted: text.replaceAll('…', `0${index}`) }), each];
    }),
  );
  return groupsBy([...byMember.keys()], shapeOf)
    .flatMap(byStatus)
    .map((group) => ({
      ...causeOf(group),
      parts: group.flatMap((member) => byMember.get(member) ?? []),
    }));
}

function memberOf(failed: Failed): Member {
  const { halted, key, count } = failed;
  const isAlone = (at: number) =>
    !LETTER.test(halted.charAt(at - 1)) && !LETTER.test(halted.charAt(at + key.length));
  // If several entities have the same message, a key in it is a coincidence.
  const text =
    count > 1 ? halted : halted.replaceAll(key, (_, at: number) => (isAlone(at) ? KEY : key));
  const pieces = text.split(WORD);
  const varying = pieces.flatMap((piece, at) => (at % 2 === 1 && VARYING.test(piece) ? at : []));
  return { ...failed, pieces, varying };
}

function shapeOf({ pieces, varying, isUnreadable }: Member): string {
  const shape = [...pieces];
  for (const at of varying) shape[at] = KEY;
  return `${isUnreadable} ${shape.join('')}`;
}

/**
 * Splits a group by HTTP status. It uses the first word that is a status in all members, with from
 * two to `MAX_STATUSES` different values.
 */
function byStatus(group: readonly Member[]): readonly (readonly Member[])[] {
  for (const at of group[0]?.varying ?? []) {
    if (!group.every(({ pieces }) => STATUS.test(pieces[at] ?? ''))) continue;
    const parts = groupsBy(group, ({ pieces }) => pieces[at] ?? '');
    if (parts.length > 1 && parts.length <= MAX_STATUSES) return parts;
  }
  return [group];
}

function causeOf(group: readonly Member[]): Cause {
  const wordOf = ({ pieces, key }: Member, at: number) => pieces[at]?.replaceAll(KEY, () => key);
  const [first] = group;
  const words = first?.pieces.map((piece, at) => {
    if (!first.varying.includes(at)) return piece;
    const word = wordOf(first, at);
    return group.every((member) => wordOf(member, at) === word) ? word : '…';
  });
  return {
    text: shortened(words?.join('') ?? ''),
    isUnreadable: first?.isUnreadable ?? false,
    count: group.reduce((sum, { count }) => sum + count, 0),
    keys: group.slice(0, MAX_KEYS).map(({ key }) => key),
  };
}

function groupsBy(members: readonly Member[], nameOf: (member: Member) => string): Member[][] {
  const groups = new Map<string, Member[]>();
  for (const member of members) {
    const name = nameOf(member);
    groups.getOrInsert(name, []).push(member);
  }
  return [...groups.values()];
}
