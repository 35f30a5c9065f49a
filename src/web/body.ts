/** Reads the JSON of a request, within the limits on its size, its depth and its time. */
import { fieldsOf } from '../fields.ts';
import type { Clock } from '../ports.ts';
import type { Limits } from './options.ts';
import { Refusal } from './refusal.ts';

/** @throws Refusal */
export async function bodyOf(
  request: Request,
  limits: Limits,
  clock: Clock,
): Promise<Readonly<Record<string, unknown>>> {
  if (Number(request.headers.get('content-length')) > limits.bodyBytes) {
    throw new Refusal('too_large');
  }
  // This throws if middleware has already read the body. That is a bug in the server, so it happens
  // outside the `try`, and is logged instead of becoming a `bad_request`.
  const reader = request.body?.getReader();
  let isLate = false;
  const timer = clock.setTimeout(() => {
    isLate = true;
    // Releasing the lock makes the pending read fail. Cancelling the body instead might close the
    // socket before the client gets the error response.
    reader?.releaseLock();
  }, limits.bodyMs);
  try {
    const chunks: Uint8Array[] = [];
    let bytes = 0;
    for (let read = await reader?.read(); read && !read.done; read = await reader?.read()) {
      bytes += read.value.length;
      if (bytes > limits.bodyBytes) throw new Refusal('too_large');
      // A copy, because the source may reuse its buffer for the next chunk.
      chunks.push(Buffer.copyBytesFrom(read.value));
    }
    return parsedBody(Buffer.concat(chunks), limits);
  } catch (error) {
    throw error instanceof Refusal ? error : new Refusal(isLate ? 'timeout' : 'bad_request');
  } finally {
    clock.clearTimeout(timer);
  }
}

const decoder = new TextDecoder('utf-8', { fatal: true });

/** Parses a complete body. @throws Refusal */
export function parsedBody(bytes: Uint8Array, limits: Limits): Readonly<Record<string, unknown>> {
  try {
    const body: unknown = JSON.parse(decoder.decode(bytes));
    checkValue(body, limits.bodyDepth);
    return fieldsOf(body);
  } catch (error) {
    throw error instanceof Refusal ? error : new Refusal('bad_request');
  }
}

/**
 * Refuses a body that is nested too deeply, or that contains values which schemas accept but
 * programs do not expect: an infinite number such as `1e999`, or a field `__proto__`.
 */
function checkValue(value: unknown, depth: number): void {
  if (typeof value === 'number' && !Number.isFinite(value)) throw new Refusal('bad_request');
  if (typeof value !== 'object' || value === null) return;
  if (depth === 0) throw new Refusal('too_large');
  if (Object.hasOwn(value, '__proto__')) throw new Refusal('bad_request');
  for (const part of Object.values(value)) checkValue(part, depth - 1);
}
