import { describe, expect, test } from 'vitest';
import { Envelope } from '../../src/sharding/envelope/envelope.ts';
import { type KeyHandler, keyHandler } from '../../src/sharding/keys/key-handler.ts';
import type { KeyHandlerOptions } from '../../src/sharding/keys/key-options.ts';
import type { HandlerContext } from '../../src/sharding/requests/transport.ts';

class Gate {
  open: () => void = () => {};
  readonly opened = new Promise<void>((resolve) => {
    this.open = resolve;
  });
}

async function ask(
  handler: KeyHandler,
  key: string,
  signal = new AbortController().signal,
): Promise<string> {
  const envelope = new Envelope({ shard: 1, type: 'ask', headers: { 'x-clstr-key': key } });
  const context: HandlerContext = { signal, isNotify: false, remainingMs: () => 1_000 };
  return String(await handler(envelope, context));
}

/** Counts the messages of each key after the gate has opened. */
function counting(gate: Gate, options: KeyHandlerOptions = {}) {
  const log: string[] = [];
  const handler = keyHandler(
    (key) => {
      log.push(`+${key}`);
      let count = 0;
      return {
        handle: async () => {
          if (key === 'a') await gate.opened;
          count += 1;
          return `${key}${count}`;
        },
        close: () => void log.push(`-${key}`),
      };
    },
    { serial: true, cacheSize: 1, ...options },
  );
  return { handler, log };
}

async function ended(handler: KeyHandler): Promise<void> {
  await expect.poll(() => handler.ending).toBe(0);
}

describe('with `serial: true`, a key', () => {
  test('keeps its handler while messages wait, though the cache has no room for it', async () => {
    const gate = new Gate();
    const { handler, log } = counting(gate);
    const asked = Array.from({ length: 5 }, () => ask(handler, 'a'));
    expect(await ask(handler, 'b')).toBe('b1');
    gate.open();
    expect(await Promise.all(asked)).toEqual(['a1', 'a2', 'a3', 'a4', 'a5']);
    await ended(handler);
    expect(log).toEqual(['+a', '+b', '-b']);
  });

  test('keeps its handler when it is evicted between two messages', async () => {
    const gate = new Gate();
    const { handler, log } = counting(gate);
    const others: Promise<string>[] = [];
    const asked = Array.from({ length: 5 }, async (_, index) => {
      const answer = await ask(handler, 'a');
      others.push(ask(handler, `b${index}`));
      return answer;
    });
    gate.open();
    expect(await Promise.all(asked)).toEqual(['a1', 'a2', 'a3', 'a4', 'a5']);
    await Promise.all(others);
    await ended(handler);
    expect(log.filter((entry) => entry.endsWith('a'))).toEqual(['+a', '-a']);
  });

  test('releases its handler when all waiting callers have cancelled', async () => {
    const gate = new Gate();
    const { handler, log } = counting(gate);
    const controller = new AbortController();
    const first = ask(handler, 'a');
    const given = [1, 2].map(() => ask(handler, 'a', controller.signal).catch(String));
    await ask(handler, 'b');
    controller.abort('enough');
    expect(await Promise.all(given)).toEqual(['enough', 'enough']);
    gate.open();
    expect(await first).toBe('a1');
    await ended(handler);
    expect([log, handler.size]).toEqual([['+a', '+b', '-a'], 1]);
  });

  test('creates its handler once for all waiting messages, even if creation fails', async () => {
    const gate = new Gate();
    let creations = 0;
    const handler = keyHandler(
      async () => {
        creations += 1;
        await gate.opened;
        if (creations === 1) throw new RangeError('not yet');
        return () => 'ready';
      },
      { serial: true },
    );
    const asked = [1, 2, 3].map(() =>
      ask(handler, 'a').catch((error: { cause: Error }) => error.cause.message),
    );
    gate.open();
    expect(await Promise.all(asked)).toEqual(['not yet', 'not yet', 'not yet']);
    expect([creations, await ask(handler, 'a'), creations]).toEqual([1, 'ready', 2]);
  });
});
