/**
 * Finds the context values that the stuck instances of a state have in common, and when the
 * instances entered that state.
 */

import { NodeId } from '../../membership/node-id.ts';
import { HIDDEN } from '../../redaction/redaction.ts';
import type { Insight, Shared } from '../protocol/views.ts';
import { type InstanceRow, listPages, type Source } from './source.ts';

const SAMPLE = 30;
const MAX_PAGES = 10;
const BARS = 32;
/** The fewest instances for which a histogram is drawn. For fewer, the list itself says more. */
const MIN_BARS = 10;
const MAX_SHARED = 3;
/** How many other states are sampled for instances to compare with the stuck ones. */
const MAX_OTHERS = 4;

/** A flattened context: the path of each field, and its value as JSON. */
type Fields = ReadonlyMap<string, string>;

export interface Asked {
  readonly machine: string;
  readonly state: string;
  /** An instance counts as stuck after this long in the state. */
  readonly stuckMs: number;
  /** How many instances are in each state of the machine. */
  readonly states: Readonly<Record<string, { readonly count: number }>>;
}

export async function insightOf(source: Source, asked: Asked, nowMs: number): Promise<Insight> {
  const { machine, state, stuckMs } = asked;
  const { rows, isWhole } = await listPages(source, { machine, state }, MAX_PAGES);
  const stuck = rows.filter(({ since }) => nowMs - since > stuckMs);
  return {
    came: isWhole && rows.length >= MIN_BARS ? arrivals(rows, nowMs) : null,
    shared: stuck.length < SAMPLE / 3 ? [] : await sharedBy(source, asked, stuck, rows),
  };
}

function arrivals(rows: readonly InstanceRow[], nowMs: number): Insight['came'] {
  const first = Math.min(...rows.map(({ since }) => since));
  const counts = Array<number>(BARS).fill(0);
  for (const { since } of rows) {
    const bar = Math.floor(((since - first) / (nowMs - first + 1)) * BARS);
    counts[Math.min(BARS - 1, bar)] = (counts[bar] ?? 0) + 1;
  }
  return { first, counts };
}

async function sharedBy(
  source: Source,
  asked: Asked,
  stuck: readonly InstanceRow[],
  here: readonly InstanceRow[],
): Promise<readonly Shared[]> {
  const elsewhere = await elsewhereOf(source, asked, here);
  const [ours, theirs] = await Promise.all([fieldsOf(source, stuck), fieldsOf(source, elsewhere)]);
  const same = (sample: readonly Fields[], field: string, value: string) =>
    sample.filter((fields) => fields.get(field) === value).length;
  return [...(ours[0] ?? [])]
    .map(([field, value]): Shared => {
      const counts = (sample: readonly Fields[]) =>
        [same(sample, field, value), sample.length] as const;
      return { field, value, stuck: counts(ours), others: counts(theirs) };
    })
    .filter(
      ({ stuck: [inside, mine], others: [outside, rest] }) =>
        inside >= 0.95 * mine && rest >= SAMPLE / 3 && outside <= 0.6 * rest,
    )
    .slice(0, MAX_SHARED);
}

/**
 * Samples instances in other states. Each state is listed separately, because a list of all
 * instances begins with the oldest, which may all be stuck ones.
 */
async function elsewhereOf(
  source: Source,
  { machine, state, states }: Asked,
  here: readonly InstanceRow[],
): Promise<readonly InstanceRow[]> {
  const isApart = (id: string) => !`${state}.`.startsWith(`${id}.`) && !id.startsWith(`${state}.`);
  const others = Object.entries(states)
    .filter(([id]) => isApart(id))
    .sort(([, a], [, b]) => b.count - a.count)
    .slice(0, MAX_OTHERS);
  const lists = await Promise.all(
    others.map(([id]) => source.list({ machine, state: id, limit: SAMPLE })),
  );
  // With parallel regions, one instance can be in several of these lists, and in the stuck state
  // too.
  const found = new Map(lists.flatMap(({ rows }) => rows.map((row) => [idOf(row), row])));
  for (const row of here) found.delete(idOf(row));
  return [...found.values()];
}

const idOf = ({ node, key }: InstanceRow) => `${node} ${key}`;

/**
 * Reads the contexts of an evenly spaced sample of the rows. Instances that have ended meanwhile
 * are left out.
 */
async function fieldsOf(source: Source, rows: readonly InstanceRow[]): Promise<readonly Fields[]> {
  const step = Math.max(1, Math.floor(rows.length / SAMPLE));
  const sample = rows.filter((_, index) => index % step === 0).slice(0, SAMPLE);
  const views = await Promise.all(
    sample.map(({ machine, key, node }) => {
      const at = NodeId.tryParse(node ?? '');
      return source.show({ machine, key, ...(at && { node: at }) }).catch(() => undefined);
    }),
  );
  return views.flatMap((view) => {
    if (!view) return [];
    const fields = new Map(view.node === null ? [] : [['node', view.node]]);
    collect(view.context, '', fields);
    return [fields];
  });
}

function collect(value: unknown, path: string, into: Map<string, string>): void {
  if (Array.isArray(value)) return;
  if (typeof value !== 'object' || value === null) {
    if (path !== '' && value !== HIDDEN) into.set(path, JSON.stringify(value) ?? 'undefined');
    return;
  }
  for (const [name, inner] of Object.entries(value)) {
    collect(inner, path === '' ? name : `${path}.${name}`, into);
  }
}
