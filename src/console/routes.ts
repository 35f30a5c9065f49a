/** Every route below `api/`, with the right that it needs. The handler enforces this table. */

import { pause, resume } from './actions/limits.ts';
import {
  fates,
  forgetMany,
  keys,
  letterIds,
  retryMany,
  runManyNow,
  sendMany,
  takeLetters,
} from './actions/many.ts';
import { control } from './actions/queue-keys.ts';
import { schedule } from './actions/schedule.ts';
import { forget, repair, repairPlan, resolve, retry, runNow, send } from './actions/single.ts';
import type { Drawings } from './drawing/drawings.ts';
import type { ConsoleRight } from './protocol/views.ts';
import { type Call, chartOf, totalOf } from './views/call.ts';
import { instance, reveal } from './views/instance.ts';
import { deadLetters } from './views/letters.ts';
import { machine } from './views/machine.ts';
import { cluster, feeds, limits, overview } from './views/overview.ts';
import { notingSecrets, unquotedHistory } from './views/quoted.ts';
import { search } from './views/search.ts';
import { groups, services } from './views/services.ts';

export interface RouteCall extends Call {
  readonly drawings: Drawings;
  readonly query: URLSearchParams;
}

export interface Route {
  readonly method: 'GET' | 'POST';
  /**
   * The right that the route needs, or null if any user may use it. Every use of a route with a
   * right is logged.
   */
  readonly right: ConsoleRight | null;
  /**
   * Set for a route that the browser polls. Its response also contains the data of the navigation.
   */
  readonly isView?: true;
  /** Set for a route that users who are restricted by `kinds` may not use. */
  readonly isClusterWide?: true;
  run(call: RouteCall, body: unknown): Promise<object>;
}

const read = (run: Route['run']): Route => ({ method: 'GET', right: null, run });
const view = (run: Route['run']): Route => ({ ...read(run), isView: true });
const action = (right: ConsoleRight, run: Route['run']): Route => ({
  method: 'POST',
  right,
  run: (call, body) => notingSecrets(call, call.place.key, run(call, body)),
});

export const ROUTES = {
  overview: view(overview),
  machine: view(machine),
  instance: view(instance),
  search: view(search),
  'dead-letters': view(deadLetters),
  feeds: view(feeds),
  limits: view(limits),
  cluster: { ...view(cluster), isClusterWide: true },
  services: { ...view(services), isClusterWide: true },
  groups: { ...view(groups), isClusterWide: true },
  chart: read(drawnChart),
  history: read(unquotedHistory),
  keys: read(keys),
  'letter-ids': read(letterIds),
  fates: { ...read(fates), method: 'POST' },
  reveal: { ...read(reveal), right: 'reveal' },
  schedule: action('send', schedule),
  control: action('send', control),
  retry: action('retry', retry),
  resolve: action('resolve', resolve),
  'repair-plan': action('repair', repairPlan),
  repair: action('repair', repair),
  send: action('send', send),
  forget: action('forget', forget),
  'retry-many': action('retry', retryMany),
  'run-now': action('retry', runNow),
  'run-now-many': action('retry', runManyNow),
  'send-many': action('send', sendMany),
  'forget-many': action('forget', forgetMany),
  resend: action('deadLetters', takeLetters('resend')),
  discard: action('deadLetters', takeLetters('discard')),
  pause: action('pause', pause),
  resume: action('pause', resume),
} satisfies Record<string, Route>;

async function drawnChart(call: RouteCall) {
  const total = totalOf(call, call.place.machine);
  if (!total) throw new Error('no node runs this machine');
  const width = call.query.get('width') === 'narrow' ? 'narrow' : 'wide';
  return call.drawings.of(await chartOf(call, total), width);
}
