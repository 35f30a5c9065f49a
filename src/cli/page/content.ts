/** The data of each place of the page. */

import { thrownText } from '../../errors/short-text.ts';
import { isStored } from '../../inventory/machine-id.ts';
import { NodeId } from '../../membership/node-id.ts';
import { NotKnownError } from '../inventory/not-known.ts';
import { silentIn } from '../inventory/totals.ts';
import { causeText } from './broken.ts';
import { type Around, findingsOf, hasTrouble, isAtLeast, isOwn, troubleIn } from './findings.ts';
import { headlinesOf } from './headlines.ts';
import type { Insight } from './insight.ts';
import { pair } from './mesh.ts';
import { isInstance, type Place } from './place.ts';
import { type PageFinding, titleOf } from './sentences.ts';
import type { InstanceRow, MachineCounts, MachineTotal, Source } from './source.ts';
import type { Content } from './stream.ts';

export interface World extends Around {
  /** The name of the cluster, or its first seed. */
  readonly cluster: string;
  readonly findings: readonly PageFinding[];
}

export const withFindings = (around: Around & Pick<World, 'cluster'>): World => ({
  ...around,
  findings: findingsOf(around),
});

/** Up to this size the cells of the matrix have room for words. */
const FEW = 8;
const LISTED = 60;
const HALTED = 12;

export async function contentOf(
  place: Place,
  world: World,
  source: Source,
  insight: Insight | undefined,
): Promise<Content> {
  const frame = { nav: navOf(world) };
  if (place.machine === undefined) return { ...frame, ...clusterContent(world) };
  const total = world.counts.machines.find(({ machine }) => machine === place.machine);
  if (!total) return { ...frame, absent: namesOf(silentIn(world.counts.nodes), world) };
  const machine = { ...frame, ...machineContent(total, place) };
  if (isInstance(place)) return { ...machine, one: await instanceOf(place, world, source) };
  if (place.state === undefined)
    return { ...machine, ...(await kindContent(total, place, world, source)) };
  const query = { machine: place.machine, state: place.state, limit: LISTED };
  const { rows } = await source.list(query);
  const nodes = world.counts.nodes.filter(({ machines }) =>
    machines?.some((each) => each.machine === total.machine && each.states[place.state ?? '']),
  );
  return {
    ...machine,
    list: rows.map((row) => rowOf(row, world)),
    on: nodes.length,
    came: insight?.came,
    shared: insight?.shared,
  };
}

/** Beside the chart of entities: their trouble, or the result of a search. */
async function kindContent(
  total: MachineTotal,
  place: Place,
  world: World,
  source: Source,
): Promise<Content> {
  const { machine, halted, trouble, fields } = total;
  if (place.field !== undefined) {
    const found = await source.where(machine, place.field, place.value ?? '').then(
      ({ rows, next }) => ({
        rows: rows.map((row) => [...rowOf(row, world), row.state]),
        hasMore: next !== null,
      }),
      (error: unknown) => ({ problem: thrownText(error) }),
    );
    return { fields, found };
  }
  const stopped = halted > 0 ? await source.list({ machine, isHalted: true, limit: HALTED }) : null;
  const causes = trouble?.causes.map((cause) => ({ ...cause, text: causeText(cause) }));
  return {
    fields,
    trouble: trouble && { ...trouble, causes },
    halted: stopped?.rows.map((row) => rowOf(row, world)),
  };
}

function navOf({ cluster, counts, mesh, findings, now }: World) {
  return {
    cluster,
    nodes: mesh.nodes.length,
    wrong: findings.length,
    machines: counts.machines.map((total) => [
      total.machine,
      titleOf(total.machine),
      total.total ?? total.running,
      hasTrouble(total, now),
    ]),
  };
}

function clusterContent({ counts, mesh, names, findings, news }: World): Content {
  const { nodes, rows, since } = mesh;
  const load = nodes.map((id) => {
    const machines = counts.nodes.find(({ node }) => node === id)?.machines;
    if (!machines) return null;
    return machines.reduce((sum, each) => sum + (isOwn(each.machine) ? 0 : each.running), 0);
  });
  return {
    nodes: nodes.map((id) => [names.get(id), id]),
    load,
    up: nodes.map((id) => upSince(counts.nodes.find(({ node }) => node === id)?.machines)),
    ...Object.fromEntries(rows.map((row, index) => [`row:${index}`, row])),
    since:
      nodes.length > FEW
        ? undefined
        : nodes.map((from) => nodes.map((to) => since.get(pair(from, to)) ?? null)),
    findings,
    news: headlinesOf(news, names),
  };
}

/** The chart of a node's run has one instance. */
function upSince(machines: readonly MachineCounts[] | null | undefined): number | null {
  const run = machines?.find(({ machine }) => machine === 'node:cluster');
  return run?.states['cluster.running']?.oldest ?? null;
}

/**
 * The counts of each state: instances, the oldest, those that need a look, the usual stay, whether
 * even more need a look, and the declared time.
 */
function machineContent(total: MachineTotal, place: Place): Content {
  const isOne = isInstance(place);
  const states = Object.entries(total.states).map(([id, state]) => {
    const { count, oldest, usualMs, declaredMs } = state;
    // Beside a single instance only the usual stays are shown.
    const counts = isOne ? [0, 0, 0, usualMs] : [count, oldest, troubleIn(total, id), usualMs];
    const isMore = !isOne && isAtLeast(total, id);
    const rest = declaredMs === undefined ? (isMore ? [true] : []) : [isMore, declaredMs];
    return [`state:${id}`, [...counts, ...rest]];
  });
  const { running, nodes, halted } = total;
  // The store counts finished entities. For a node, an entity also ends when it halts.
  const ended = isStored(total.machine) ? 0 : total.ended;
  const size = isOne ? null : [total.total ?? running, nodes.length, ended, halted];
  return { chart: total.chart, size, ...Object.fromEntries(states) };
}

const namesOf = (nodes: readonly string[], { names }: World) =>
  nodes.map((id) => names.get(id) ?? id);

async function instanceOf(place: Place, world: World, source: Source) {
  const { machine = '', key = '' } = place;
  const title = key || place.node;
  // An entity may have moved since somebody followed the link.
  const node = isStored(machine) ? null : NodeId.tryParse(place.node);
  const asked = { machine, key, ...(node && { node }) };
  const view = await source.show(asked).catch((error: unknown) => {
    if (error instanceof NotKnownError) return error;
    throw error;
  });
  if (!view) return { title, isMissing: true };
  if (view instanceof NotKnownError) {
    return { title, isMissing: true, silent: namesOf(view.nodes, world) };
  }
  return {
    ...view,
    title: nameOf(view, world),
    node: world.names.get(view.node ?? '') ?? view.node,
  };
}

function rowOf(row: InstanceRow, world: World) {
  const { key, node, since, halted } = row;
  return [nameOf(row, world), world.names.get(node ?? '') ?? node, since, key, node, halted];
}

/** A connection is named by who looks and who is seen. Actors of `spawn` have only a number. */
function nameOf({ machine, key, node }: InstanceRow, { names }: World): string {
  if (/^\d+$/.test(key)) return `${titleOf(machine)} ${key}`;
  const seen = names.get(key) ?? key;
  if (!isOwn(machine) || node === null) return seen;
  const own = names.get(node) ?? node;
  return key === '' ? own : `${own} → ${seen}`;
}
