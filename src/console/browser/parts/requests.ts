/** Requests to the handler. */
import { type Place, queryOf } from '../../protocol/place.ts';
import { type Failure, NOW_HEADER } from '../../protocol/views.ts';
import { BASE } from './navigation.ts';
import { sleep, synchronize } from './platform.ts';

/** Longer than any timeout of the handler, so it ends only requests whose connection is dead. */
const TIMEOUT_MS = 100_000;
/** How often a request is repeated after status 429, once a second. */
const MAX_RETRIES = 5;

export class RequestError extends Error {
  /** 0 if no response has arrived. */
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

/** Whether the request is known to have been refused before it could act. */
export const isRefusal = (error: unknown): boolean =>
  error instanceof RequestError && [400, 401, 403, 413, 429].includes(error.status);

/** @throws RequestError */
export async function request(path: string, init: RequestInit = {}): Promise<Response> {
  for (let retries = 0; ; retries += 1) {
    // Do not follow redirects, because a login proxy in front of the handler may redirect to its
    // form.
    const options = { redirect: 'manual', signal: AbortSignal.timeout(TIMEOUT_MS) } as const;
    const response = await fetch(`${BASE}/api/${path}`, { ...options, ...init }).catch(() => {
      const doubt = init.method === 'POST' ? ' The action may have been carried out.' : '';
      throw new RequestError(0, `The server cannot be reached.${doubt}`);
    });
    const handlerNow = response.headers.get(NOW_HEADER);
    if (handlerNow) synchronize(Number(handlerNow));
    if (response.ok || response.status === 304) return response;
    if (response.status !== 429 || retries === MAX_RETRIES) throw await errorOf(response);
    await sleep(1_000);
  }
}

async function errorOf(response: Response): Promise<RequestError> {
  if (response.status === 401 || response.type === 'opaqueredirect') {
    return new RequestError(401, 'Your session has ended. Sign in again, then reload this page.');
  }
  const body: Partial<Failure> | null = await response.json().catch(() => null);
  const { message = `The server answered with status ${response.status}`, hint = '' } =
    body?.error ?? {};
  const sentence = `${message.charAt(0).toUpperCase()}${message.slice(1)}`.replace(/\.?$/, '.');
  return new RequestError(response.status, `${sentence} ${hint}`.trim());
}

export async function get<T>(route: string, place: Place, more = ''): Promise<T> {
  return (await request(`${route}?${queryOf(place)}${more}`)).json();
}

/**
 * Performs an action. `place` contains the query parameters that name the entity, or the filters
 * that select several.
 */
export async function post<T>(route: string, place: Place, body: object = {}): Promise<T> {
  const headers = { 'content-type': 'application/json' };
  const init = { method: 'POST', headers, body: JSON.stringify(body) };
  return (await request(`${route}?${queryOf(place)}`, init)).json();
}
