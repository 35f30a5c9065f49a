/**
 * The groups behind services. A replica is one actor, which joins the group of its service and the
 * group of each of its methods. The names are exchanged between nodes, so their form must never
 * change.
 */
import type { Ref } from '../refs/ref.ts';

interface Groups {
  names(): readonly string[];
  members(group: string): readonly Ref[];
}

/** A NUL cannot be typed, or come from an environment variable, so no ordinary name has one. */
const PREFIX = '\0chartmesh.service\0';

/** The group of the replicas that have this method. Without a method, that of all replicas. */
export function serviceGroup(service: string, method = ''): string {
  return `${PREFIX}${service}\0${method}`;
}

/** The reverse of `serviceGroup`. Returns null for a group of the application. */
export function parseServiceGroup(group: string): { service: string; method: string } | null {
  if (!group.startsWith(PREFIX)) return null;
  const [service = '', method = ''] = group.slice(PREFIX.length).split('\0');
  return { service, method };
}

export interface KnownService {
  readonly replicas: readonly Ref[];
  /** The replicas that have each method, sorted by the method's name. */
  readonly methods: Map<string, readonly Ref[]>;
}

/** All services that have a replica, sorted by name. */
export function servicesIn(groups: Groups): ReadonlyMap<string, KnownService> {
  const services = new Map<string, KnownService>();
  // The group of a service sorts before those of its methods.
  for (const group of groups.names()) {
    const parsed = parseServiceGroup(group);
    if (parsed === null) continue;
    const replicas = groups.members(group);
    if (parsed.method === '') services.set(parsed.service, { replicas, methods: new Map() });
    else services.get(parsed.service)?.methods.set(parsed.method, replicas);
  }
  return services;
}

/** The names of the application's own groups that have a member, sorted. */
export function plainGroupsIn(groups: Groups): readonly string[] {
  return groups.names().filter((group) => !group.startsWith(PREFIX));
}
