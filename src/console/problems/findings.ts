/**
 * Lists the problems of a cluster, each with a title and a link to the view that has the details.
 */

import { AskError } from '../../errors/actors.ts';
import type { Cause } from '../../inventory/causes.ts';
import type { Unserved } from '../../inventory/stored.ts';
import { limitFindingsIn } from '../../operations/diagnosis/limit-findings.ts';
import {
  isFault,
  machineFindingsIn,
  ownFindingsOf,
} from '../../operations/diagnosis/machine-findings.ts';
import { nodeFindingsIn } from '../../operations/diagnosis/node-findings.ts';
import type { Examined } from '../../operations/inventory/examined.ts';
import type { ServiceSurvey } from '../../operations/inventory/service-survey.ts';
import { counted, plural } from '../../support/plurals.ts';
import type { LimitRow, Problem } from '../protocol/views.ts';
import { brokenIn } from './broken.ts';
import { type Mesh, pair } from './mesh.ts';
import { limitProblem } from './pauses.ts';
import { refusedHandshakeIn } from './refused-handshake.ts';
import { reportedProblems } from './reported.ts';
import { serviceProblems } from './services.ts';
import {
  type ClusterCounts,
  type ClusterNews,
  listPages,
  type MachineTotal,
  type Source,
} from './source.ts';

const MAX_OWN_CAUSES = 20;
/** Refused handshakes are shown as problems for this long. */
const REFUSED_MS = 15 * 60_000;
/**
 * If at least a third of the other nodes have trouble reaching a node, that node is reported
 * instead of each of its connections.
 */
const isMost = (count: number, others: number) => count >= Math.max(1, others / 3);

export const isOwn = (machine: string): boolean => machine.startsWith('node:');

/** States of the node's own charts in which no instance should stay. */
const TROUBLE = ['peer.connected.suspect', 'peer.disconnected.waiting', 'seed.waiting'];

/** How many instances in a state need an operator's attention. */
export function troubleIn({ machine, states }: MachineTotal, state: string): number {
  const { count = 0, stuck = 0, declaredMs } = states[state] ?? {};
  if (isOwn(machine)) return TROUBLE.includes(state) ? count : 0;
  return declaredMs === undefined ? 0 : stuck;
}

export function hasTrouble(
  total: MachineTotal,
  now: number,
  all: readonly MachineTotal[],
): boolean {
  if (ownFindingsOf(total, now, all).some(({ type }) => isFault(type))) return true;
  return Object.keys(total.states).some((state) => troubleIn(total, state) > 0);
}

export interface Around {
  readonly now: number;
  readonly counts: ClusterCounts;
  readonly mesh: Mesh;
  readonly names: ReadonlyMap<string, string>;
  readonly news: readonly ClusterNews[];
  readonly waitingSeeds?: readonly string[];
  /** The limits of steps. Missing while they cannot be read. */
  readonly limits?: readonly LimitRow[] | undefined;
  /** Why the limits cannot be read. */
  readonly limitsError?: unknown;
  /** The nodes that have reported on themselves. */
  readonly examined?: readonly Examined[];
  readonly survey?: ServiceSurvey;
  /** The kinds in the stores of this process that no node serves. */
  readonly unserved?: readonly Unserved[] | undefined;
  /** Set if those stores have not answered, so that `unserved` is missing or old. */
  readonly isStoreSilent?: boolean;
}

const SILENT_STORE: Problem = {
  kind: 'store',
  title: 'No node serves a kind, and the store has given no current counts',
  detail: 'Work may be waiting. If this persists, check the database',
  since: null,
  place: {},
};

export function findingsOf(around: Around, atMostOnce?: ReadonlySet<Cause>): readonly Problem[] {
  const found = machineFindingsIn(around.counts.machines, around.now, around.unserved);
  return [
    ...(around.isStoreSilent ? [SILENT_STORE] : []),
    ...brokenIn(
      found.filter(({ type }) => isFault(type)),
      around.now,
      atMostOnce,
    ),
    ...(around.survey ? serviceProblems(around.survey, around.names) : []),
    ...limitFindingsIn(around).map((each) => limitProblem(each, around.now)),
    ...nodeFindingsOf(around),
  ];
}

/** The problems of one machine, with more of its causes than the overview has, and its notes. */
export function machineFindingsOf(
  total: MachineTotal,
  { now }: Around,
  atMostOnce?: ReadonlySet<Cause>,
): readonly Problem[] {
  // The view's heading has the old versions, and `failedJobsOf` groups its failed jobs.
  const found = ownFindingsOf(total, now).filter(
    ({ type }) => type !== 'old_versions' && type !== 'failed_jobs',
  );
  return brokenIn(found, now, atMostOnce, MAX_OWN_CAUSES);
}

export function nodeFindingsOf(around: Around): readonly Problem[] {
  return [
    ...troublesOf(around),
    ...reportedProblems(nodeFindingsIn(around.examined ?? []), around.names),
    ...seedsOf(around),
    ...refusalsOf(around),
  ];
}

/**
 * Lists the problems of connectivity: first the nodes that many others cannot reach, and then
 * single broken connections.
 */
function troublesOf({ counts, mesh, names }: Around): Problem[] {
  const { nodes, rows, since } = mesh;
  const nameOf = (id = '') => names.get(id) ?? id;
  const machine = 'node:peer';
  const found: Problem[] = [];
  const ill = new Set<number>();
  const isReachedByOthers = (a: number, b: number) =>
    rows.some((links) => links[a] === '.' && links[b] === '.');
  for (const [column, node] of nodes.entries()) {
    const seen = rows.map((row) => row[column]);
    const silent = seen.filter((letter) => letter === 's').length;
    const lost = seen.filter((letter) => letter === 'x').length;
    const looking = seen.filter((letter) => letter !== '-' && letter !== '?').length;
    if (silent + lost === 0 || (looking > 1 && !isMost(silent + lost, looking))) continue;
    if (looking > 1 && silent + lost === 1) continue;
    ill.add(column);
    const times = nodes.flatMap((from, row) =>
      ['s', 'x'].includes(rows[row]?.[column] ?? '') ? (since.get(pair(from, node)) ?? []) : [],
    );
    const isLost = lost > silent;
    const of = `of ${counted(looking, 'node')}`;
    found.push({
      kind: isLost ? 'lost' : 'silent',
      title: `${nameOf(node)} is ${isLost ? 'down' : 'silent'}`,
      detail: isLost
        ? `${lost} ${of} ${plural(lost, 'has lost it, and tries', 'have lost it, and try')} to reconnect`
        : `${silent} ${of} ${plural(silent, 'receives', 'receive')} nothing from it`,
      since: times.length > 0 ? Math.min(...times) : null,
      place: { machine, state: isLost ? 'peer.disconnected.waiting' : 'peer.connected.suspect' },
    });
  }
  for (const [row, from] of nodes.entries()) {
    for (const [column, to] of nodes.entries()) {
      const letter = rows[row]?.[column] ?? '';
      const back = rows[column]?.[row] ?? '';
      if (ill.has(row) || ill.has(column) || !'sx'.includes(letter)) continue;
      const isMutual = 'sx'.includes(back);
      if (isMutual && column < row) continue;
      found.push({
        kind: 'cut',
        title: isMutual
          ? `${nameOf(from)} and ${nameOf(to)} do not reach each other`
          : `${nameOf(from)} receives nothing from ${nameOf(to)}`,
        detail: isReachedByOthers(row, column)
          ? 'Another node reaches both of them'
          : 'Check both processes, and the network between them',
        since: since.get(pair(from, to)) ?? null,
        place: { machine, key: to, node: from },
      });
    }
  }
  for (const { node, machines, problem } of counts.nodes) {
    if (machines !== null || ill.has(nodes.indexOf(node))) continue;
    found.push({
      kind: 'mute',
      title: `${nameOf(node)} does not report what it runs`,
      since: null,
      // The error of an unanswered ask advises the programmer who has made it.
      detail: problem && !problem.startsWith(AskError.name) ? problem : 'It gave no answer in time',
      place: { machine: 'node:cluster' },
    });
  }
  return found;
}

/** The distinct seeds that nodes wait for. Several nodes usually have the same one. */
export async function readWaitingSeeds(
  source: Source,
  { machines }: ClusterCounts,
): Promise<readonly string[]> {
  const query = { machine: 'node:seed', state: 'seed.waiting' };
  if (!machines.find(({ machine }) => machine === query.machine)?.states[query.state]) return [];
  const { rows } = await listPages(source, query, 1);
  return [...new Set(rows.map(({ key }) => key.slice(key.indexOf('@') + 1)))];
}

function seedsOf({ counts, waitingSeeds }: Around): Problem[] {
  const seeds = counts.machines.find(({ machine }) => machine === 'node:seed');
  const state = 'seed.waiting';
  const { count = 0, oldest = 0 } = seeds?.states[state] ?? {};
  if (count === 0) return [];
  return [
    {
      kind: 'seed',
      title: `${counted(waitingSeeds?.length || count, 'seed')} cannot be reached`,
      since: oldest,
      detail: 'The nodes keep trying these addresses, which are listed in their seeds option',
      place: { machine: 'node:seed', state },
    },
  ];
}

/** Refused handshakes of the last minutes, one finding for each address. */
function refusalsOf({ news, names, now }: Around): Problem[] {
  const found = new Map<string, Problem & { readonly times: number }>();
  for (const { type, text, at, times, node } of news) {
    const refusal = refusedHandshakeIn(text, names.get(node) ?? node);
    if (type !== 'peer.refused' || !refusal || now - at > REFUSED_MS) continue;
    const { place, title, why } = refusal;
    const all = times + (found.get(place)?.times ?? 0);
    const detail = `${all > 1 ? `${all} times: ` : ''}${why}`;
    found.set(place, { kind: 'refused', title, detail, since: at, place: {}, times: all });
  }
  return [...found.values()].map(({ times, ...finding }) => finding);
}
