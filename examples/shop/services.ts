/** How the machines reach the payment provider, which also sends the shop's mail and parcels. */
import { step } from 'chartmesh/machine';

/** Tests replace `call`. The provider does the work of each `key` once. */
export const services = {
  url: '',

  async call(path: string, key: string, body: object, signal: AbortSignal): Promise<void> {
    const headers = { 'content-type': 'application/json', 'idempotency-key': key };
    const request = { method: 'POST', headers, body: JSON.stringify(body), signal };
    const { ok, status } = await fetch(new URL(path, services.url), request);
    if (ok) return;
    // A step makes no further attempt after an error with `retryable: false`.
    const retryable = status === 429 || status >= 500;
    throw Object.assign(new Error(`The provider answers ${path} with ${status}`), { retryable });
  },
};

/** All attempts of a step have one key, also after a crash, so the provider acts once. */
export const calling = <TInput extends object>(path: string) =>
  step<void, TInput>(({ input, key, signal }) => services.call(path, key, input, signal), {
    timeoutMs: 10_000,
    concurrency: 20,
  });
