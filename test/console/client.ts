/** Calls a console's handler as its browser application does. */
import { type ConsoleCluster, type ConsoleUser, consoleHandler } from '../../src/console/index.ts';
import { type Place, queryOf } from '../../src/console/protocol/place.ts';
import { type Live, RIGHTS } from '../../src/console/protocol/views.ts';

export const ADMIN: ConsoleUser = { id: 'ada', may: RIGHTS };

export interface Sent {
  readonly place?: Place;
  /** Makes the request a POST. */
  readonly body?: object | undefined;
  readonly user?: ConsoleUser | null;
  readonly headers?: Readonly<Record<string, string>>;
}

/** A new handler has no cached counts, so it sees everything that happened before. */
export function consoleOf(cluster: ConsoleCluster) {
  const logged: object[] = [];
  const log = (fields: object) => void logged.push(fields);
  const handler = consoleHandler<ConsoleUser | null>(cluster, {
    basePath: '/ops',
    user: (_, user) => user,
    logger: { info: log, error: log },
  });

  function send(path: string, { place = {}, body, user = ADMIN, headers }: Sent = {}) {
    const request = new Request(`http://shop.test/ops${path}?${queryOf(place)}`, {
      ...(body && { method: 'POST', body: JSON.stringify(body) }),
      headers: { 'content-type': 'application/json', 'sec-fetch-site': 'same-origin', ...headers },
    });
    return handler(request, user);
  }

  /** Resolves to the body of the response, whatever its status is. */
  async function api<T = unknown>(route: string, place: Place, more: Sent = {}): Promise<T> {
    return (await (await send(`/api/${route}`, { place, ...more })).json()) as T;
  }

  async function view<T>(route: string, place: Place = {}, user = ADMIN): Promise<T> {
    const live = await api<Live<T>>(route, place, { user });
    if (live.view === undefined) throw new Error(`no view: ${JSON.stringify(live)}`);
    return live.view;
  }

  return { handler, logged, send, api, view };
}
