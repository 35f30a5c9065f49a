/** Suggests the name that a caller may have meant, without a search for each failed call. */
import type { GroupTable } from '../actors/names/registry.ts';
import { type KnownService, serviceGroup, servicesIn } from '../actors/names/service-groups.ts';
import { mistyped } from '../errors/unknown-name.ts';

/** The names may come from users' input. If the cache is full, its oldest entry is dropped. */
const MAX_SUGGESTIONS = 1_000;

interface Known {
  readonly version: number;
  readonly services: ReadonlyMap<string, KnownService>;
  readonly suggestions: Map<string, string | null>;
}

const KNOWN = new WeakMap<GroupTable, Known>();

/** A similar method if the service has a replica, and otherwise a similar service. */
export function suggestionFor(groups: GroupTable, service: string, method: string): string | null {
  const { services, suggestions } = knownIn(groups);
  const methods = services.get(service)?.methods;
  const key = serviceGroup(service, methods ? method : '');
  const cached = suggestions.get(key);
  if (cached !== undefined) return cached;
  const meant = mistyped(methods ? method : service, [...(methods ?? services).keys()]);
  const [oldest = ''] = suggestions.keys();
  if (suggestions.size >= MAX_SUGGESTIONS) suggestions.delete(oldest);
  suggestions.set(key, meant);
  return meant;
}

/** False also if the only replicas are stopping, and take no balanced calls. */
export function hasMethods(groups: GroupTable, service: string): boolean {
  return (knownIn(groups).services.get(service)?.methods.size ?? 0) > 0;
}

function knownIn(groups: GroupTable): Known {
  const last = KNOWN.get(groups);
  if (last?.version === groups.servicesVersion) return last;
  const services = servicesIn(groups);
  const known = { version: groups.servicesVersion, services, suggestions: new Map() };
  KNOWN.set(groups, known);
  return known;
}
