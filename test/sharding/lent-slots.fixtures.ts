import { onTestFinished } from 'vitest';
import type { MemoryTransportOptions } from '../../src/sharding/carriers/memory.ts';
import { Client } from '../../src/sharding/client/client.ts';
import { keyHandler } from '../../src/sharding/keys/key-handler.ts';
import { createMemoryTransport } from '../../src/testing/sharding.ts';
import { PatientClock } from './patient-clock.ts';

/** Serial keys. The handler of `a` sends a request to `b`. */
export async function asking(options: MemoryTransportOptions) {
  const clock = new PatientClock();
  const transport = createMemoryTransport(onTestFinished, { clock, ...options });
  const client = new Client({ transport, numShards: 1, clock });
  let [working, most] = [0, 0];
  const handler = keyHandler(
    (key) => async (_envelope, context) => {
      if (key === 'a') return client.requestKey('b', 'Ask', '', { within: context });
      working += 1;
      most = Math.max(most, working);
      await clock.quiet();
      working -= 1;
      return key;
    },
    { serial: true, clock },
  );
  await transport.subscribeShard(0, handler);
  const ask = (key: string, data = '') =>
    client.requestKey(key, 'Ask', data).then((answer) => Buffer.from(answer).toString());
  return { clock, transport, client, ask, most: () => most };
}

export function codeOf(error: { readonly code: string }): string {
  return error.code;
}
