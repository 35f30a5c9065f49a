/**
 * Combines the members of services and groups, which every node and guest knows, with the nodes'
 * reports about their calls. So a replica is listed even if its node does not answer.
 */
import { ActorsOwner } from '../../actors/actor-owners.ts';
import { type KnownService, plainGroupsIn, servicesIn } from '../../actors/names/service-groups.ts';
import type { Ref } from '../../actors/refs/ref.ts';
import type { Examined } from './examined.ts';
import type { ReadCluster } from './reach.ts';
import type {
  MissedCalls,
  ServiceSurvey,
  SurveyedGroup,
  SurveyedService,
} from './service-survey.ts';

export interface Memberships {
  readonly services: ReadonlyMap<string, KnownService>;
  readonly groups: readonly SurveyedGroup[];
}

type Reports = Pick<Examined, 'id' | 'replicas' | 'emptyTargets'>;
type MissedByName = Map<string, MissedCalls>;

export function membershipsOf({ actors }: Pick<ReadCluster, 'actors'>): Memberships {
  const table = ActorsOwner.internals(actors)?.actors.directory?.groups;
  if (!table) return { services: new Map(), groups: [] };
  const groups = plainGroupsIn(table).map((name) => {
    const members = table.members(name);
    return { name, members: members.length, nodes: nodesOf(members), missed: null };
  });
  return { services: servicesIn(table), groups };
}

/** Services and methods are sorted by name. So are groups, after those with missed calls. */
export function surveyOf(known: Memberships, nodes: readonly Reports[]): ServiceSurvey {
  const missed = missedIn(nodes);
  const services = namesIn(known.services, missed.methods).map((name) =>
    surveyService(name, known.services.get(name), nodes, missed.methods.get(name)),
  );
  // A caller that is cut off from the members of a group finds it empty too.
  const unreached = known.groups.filter(({ name }) => missed.groups.has(name));
  const asked = namesIn(missed.groups).map((name) => ({
    ...(unreached.find((group) => group.name === name) ?? { name, members: 0, nodes: [] }),
    missed: missed.groups.get(name) ?? null,
  }));
  const others = known.groups.filter(({ name }) => !missed.groups.has(name));
  return { services, groups: [...asked, ...others] };
}

export function sumOfMissed(all: readonly MissedCalls[]): MissedCalls {
  return {
    count: all.reduce((sum, { count }) => sum + count, 0),
    agoMs: Math.min(...all.map(({ agoMs }) => agoMs)),
    callers: [...new Set(all.flatMap(({ callers }) => callers))].sort(),
  };
}

function surveyService(
  name: string,
  known: KnownService | undefined,
  nodes: readonly Reports[],
  missed: MissedByName | undefined,
): SurveyedService {
  const replicas = nodesOf(known?.replicas).map((node) => {
    const reports = nodes.find(({ id }) => id === node)?.replicas;
    return { node, report: reports?.find(({ service }) => service === name) ?? null };
  });
  const methods = namesIn(known?.methods, missed).map((method) => ({
    name: method,
    nodes: nodesOf(known?.methods.get(method)),
    failingOn: replicas.flatMap(({ node, report }) =>
      report?.failingMethods.includes(method) ? node : [],
    ),
    missed: missed?.get(method) ?? null,
  }));
  return { name, replicas, methods };
}

function missedIn(nodes: readonly Reports[]) {
  const groups: MissedByName = new Map();
  const methods = new Map<string, MissedByName>();
  for (const { id, emptyTargets = [] } of nodes) {
    for (const { name, method, count, agoMs } of emptyTargets) {
      const table: MissedByName = method === null ? groups : (methods.get(name) ?? new Map());
      if (method !== null) methods.set(name, table);
      const [earlier, own] = [table.get(method ?? name), { count, agoMs, callers: [id] }];
      table.set(method ?? name, earlier ? sumOfMissed([earlier, own]) : own);
    }
  }
  return { groups, methods };
}

function nodesOf(members: readonly Ref[] = []): readonly string[] {
  return [...new Set(members.map(({ nodeId }) => nodeId))].sort();
}

function namesIn(...tables: (ReadonlyMap<string, unknown> | undefined)[]): readonly string[] {
  return [...new Set(tables.flatMap((table) => [...(table?.keys() ?? [])]))].sort();
}
