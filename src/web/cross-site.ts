import { Refusal } from './refusal.ts';

/**
 * Protects against cross-site request forgery. Browsers report where a request comes from, and send
 * a preflight before they post JSON to another origin. `Origin` is not compared with `Host`, which
 * proxies change.
 *
 * @throws Refusal
 */
export function checkForm({ method, headers }: Request, isListed: boolean): void {
  if (method !== 'POST') throw new Refusal('bad_request', {}, 405);
  const site = headers.get('sec-fetch-site') ?? 'same-origin';
  if (!isListed && site !== 'same-origin') throw new Refusal('cross_origin');
  const isJson = /^application\/json\s*(;|$)/i.test(headers.get('content-type') ?? '');
  if (!isJson) throw new Refusal('bad_request', {}, 415);
}
