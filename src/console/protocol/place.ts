/**
 * Converts between the console's URLs and `Place` objects, which name a view and its parameters.
 * This module also runs in the browser.
 */
import type { Activity } from '../../durable/record/due-times.ts';

const VIEWS = [
  'services',
  'groups',
  'dead-letters',
  'feeds',
  'limits',
  'cluster',
  'search',
] as const;

/** The URL parameters that filter, sort or page through a list. */
const LIST_PARTS = [
  ...(['state', 'status', 'cause', 'older', 'field', 'value'] as const),
  // These filter by key prefix, by the earliest time of the last state change, and by an outdated
  // version.
  ...(['prefix', 'since', 'outdated'] as const),
  ...(['sort', 'descending', 'after'] as const),
];
const PARTS = ['machine', 'key', 'node', 'q', 'name', ...LIST_PARTS] as const;

/**
 * A view and its parameters. Without `view`, it is the overview, a machine such as `entity:orders`,
 * or one instance of that machine.
 */
export type Place = { readonly view?: (typeof VIEWS)[number] | undefined } & {
  readonly [Part in (typeof PARTS)[number]]?: string | undefined;
};

export type { Activity };

/** Whether a filter by this status can match entities that take events. */
export function mayBeActive(status = 'active'): boolean {
  return status !== 'done' && status !== 'halted';
}

/** The failed jobs of a kind. */
export const failedIn = (machine: string | undefined): Place => ({
  machine,
  state: 'sequence.failed',
});

/** Whether the machine is that of the keys of `debounced`. */
export const isDebounced = (machine = ''): boolean => /^entity:[^/]+\.debounced$/.test(machine);

/** The stale keys of a debounced kind. */
export const staleIn = (machine: string | undefined): Place => ({
  machine,
  state: 'debounce.stale',
});

/** Whether these parameters select only stale keys. */
export function isStale({ machine, state, status }: Place): boolean {
  return isDebounced(machine) && state === staleIn(machine).state && mayBeActive(status);
}

/**
 * Whether these parameters select only failed jobs. The filter `cause` then matches their errors.
 */
export function isFailed({ machine, state, status = 'done' }: Place): boolean {
  return state === failedIn(machine).state && status === 'done' && kindOf(machine) !== undefined;
}

/** The status that a list selects. Unless it selects failed jobs, `cause` implies `halted`. */
export function statusIn(place: Place): string | undefined {
  return place.cause === undefined || isFailed(place) ? place.status : 'halted';
}

/**
 * The first page of a list with changed filters. `cause` is dropped when the list stops selecting
 * failed jobs, since it was chosen for their errors.
 */
export function withFilters(place: Place, changes: Place): Place {
  const next = { ...place, after: undefined, ...changes };
  return isFailed(place) && !isFailed(next) ? { ...next, cause: undefined } : next;
}

/**
 * Whether these parameters name one instance. A node's lifecycle machine has no key, so `node`
 * alone is enough.
 */
export function isInstance({ view, key, node }: Place): boolean {
  return view === undefined && (key ?? node) !== undefined;
}

/** Undefined for an actor, a node's own chart, and a child machine inside an entity. */
export function kindOf(machine = ''): string | undefined {
  return /^entity:([^/]+)$/.exec(machine)?.[1];
}

/**
 * Whether a kind's table can be ordered by age. The query for that order does not support all
 * filters.
 */
export function allowsAge(place: Place): boolean {
  const { field, prefix, outdated, cause, status = 'halted' } = place;
  if (cause && isFailed(place)) return false;
  return !(field || prefix || outdated) && status === 'halted';
}

export function queryOf(place: Place): URLSearchParams {
  const parts = PARTS.map((part): [string, string] => [part, place[part] ?? '']);
  return new URLSearchParams(parts.filter(([, value]) => value !== ''));
}

/** Drops a `field` without a `value` and the reverse, because neither is a filter by itself. */
export function placeInQuery(query: URLSearchParams): Place {
  const hasPair = query.get('field') && query.get('value');
  const parts = PARTS.filter((part) => hasPair || (part !== 'field' && part !== 'value'));
  return Object.fromEntries(
    parts.flatMap((part) => (query.get(part) ? [[part, query.get(part)]] : [])),
  );
}

/** Builds the URL of a view and its parameters, relative to `basePath`. */
export function addressOf(place: Place): string {
  const { view, machine, key } = place;
  const query = queryOf(place);
  const kind = kindOf(machine);
  const segments: string[] = [];
  if (view !== undefined) segments.push(view);
  else if (machine !== undefined) {
    segments.push(...(kind === undefined ? ['machines', machine] : ['entities', kind]));
    query.delete('machine');
    // URLs resolve the segments `.` and `..`, so such a key stays in the query.
    if (kind !== undefined && key && !/^\.\.?$/.test(key)) {
      segments.push(key);
      query.delete('key');
    }
  }
  const path = segments.map((each) => encodeURIComponent(each).replaceAll('%3A', ':')).join('/');
  const search = query.toString();
  return `/${path}${search && `?${search}`}`;
}

/**
 * Parses a path below `basePath` and its query into a view and its parameters. Returns undefined if
 * the console has no such page.
 */
export function placeAt(path: string, query: URLSearchParams): Place | undefined {
  const segments = decoded(path.replace(/^\/|\/$/g, '').split('/'));
  if (segments === undefined) return undefined;
  const [first = '', name, ...rest] = segments;
  const place = placeInQuery(query);
  if (name === undefined) {
    const view = VIEWS.find((each) => each === first);
    return view ? { ...place, view } : first === '' ? {} : undefined;
  }
  if (first === 'machines') return { ...place, machine: [name, ...rest].join('/') };
  if (first !== 'entities') return undefined;
  return { ...place, machine: `entity:${name}`, ...(rest.length > 0 && { key: rest.join('/') }) };
}

function decoded(segments: readonly string[]): readonly string[] | undefined {
  try {
    return segments.map(decodeURIComponent);
  } catch {
    return undefined;
  }
}
