import { Envelope } from '../../../src/sharding/envelope/envelope.ts';
import type { KeyHandler } from '../../../src/sharding/keys/key-handler.ts';
import type { HandlerContext } from '../../../src/sharding/requests/transport.ts';

/** Each message has its own signal. */
export const contextOf = (): HandlerContext => ({
  signal: new AbortController().signal,
  isNotify: false,
  remainingMs: () => 1_000,
});

export async function ask(
  handler: KeyHandler,
  key: string,
  type = 'ask',
  context = contextOf(),
): Promise<string> {
  const envelope = new Envelope({ shard: 1, type, headers: { 'x-clstr-key': key } });
  return String(await handler(envelope, context));
}

export class Gate {
  open: () => void = () => {};
  readonly opened = new Promise<void>((resolve) => {
    this.open = resolve;
  });
}

export async function turns(): Promise<void> {
  for (let turn = 0; turn < 20; turn += 1) await Promise.resolve();
}

export async function settled(handler: KeyHandler): Promise<void> {
  while (handler.ending > 0) await new Promise((resolve) => setImmediate(resolve));
}
