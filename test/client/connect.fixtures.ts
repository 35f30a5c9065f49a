import { onTestFinished, vi } from 'vitest';
import type { Readable } from '../../src/client/index.ts';
import type { WebNodes } from '../web/web-nodes.ts';

export const ADD = { type: 'add', cents: 1 } as const;

/** Subscribes, and lists each change of what `select` gives. */
export function changes<T, TPart>(readable: Readable<T>, select: (value: T) => TPart): TPart[] {
  const seen = [select(readable.getSnapshot())];
  readable.subscribe((value) => {
    if (select(value) !== seen.at(-1)) seen.push(select(value));
  });
  return seen;
}

export const centsOf = ({
  status,
  context,
}: {
  status: string;
  context?: { cents: number } | undefined;
}) => context?.cents ?? status;

/** The globals of a browser, which all clients of a test share as tabs do. */
export function browser() {
  const held = new Set<string>();
  const locks = {
    async request(name: string, _: object, hold: (lock: object | null) => unknown) {
      if (held.has(name)) return hold(null);
      held.add(name);
      await hold({ name });
      return held.delete(name);
    },
  };
  const document = Object.assign(new EventTarget(), { hidden: false });
  const navigator = { onLine: true, locks };
  const window = new EventTarget();
  const globals = { document, navigator, location: { href: 'http://shop.test/' } };
  for (const [name, value] of Object.entries(globals)) vi.stubGlobal(name, value);
  vi.stubGlobal('addEventListener', window.addEventListener.bind(window));
  onTestFinished(() => void vi.unstubAllGlobals());
  return { document, navigator, window };
}

export const firstOf = (shop: WebNodes, user: string) => {
  const request = new Request('http://shop.test/', { headers: { user } });
  return shop.settle(shop.api().read(request, 'orders', 'o-1'));
};
