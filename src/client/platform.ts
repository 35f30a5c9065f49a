/** All that the client takes from its runtime: time, randomness, and the page. */

import type { Clock, Random } from '../ports.ts';
import * as CLIENT from './limits.ts';

export type ClientClock = Pick<Clock, 'wallNow' | 'setTimeout' | 'clearTimeout'>;

export const realClock: ClientClock = {
  wallNow: () => Date.now(),
  setTimeout: (fire, delayMs) => setTimeout(fire, Math.min(delayMs, 2 ** 31 - 1)),
  clearTimeout: (timer) => clearTimeout(timer as number),
};

export const realRandom: Random = {
  // `randomUUID` is not used, because it exists only in secure contexts.
  bytes: (length) => crypto.getRandomValues(new Uint8Array(length)),
  float: () => Math.random(),
};

export interface Page {
  isHidden(): boolean;
  isOffline(): boolean;
  /** Calls `changed` when the page is hidden, shown or back online, until the signal aborts. */
  onChange(changed: () => void, signal: AbortSignal): void;
  /** Holds one of the browser's stream slots until the signal aborts. False if none is free. */
  takeSlot(signal: AbortSignal): Promise<boolean>;
}

interface Locks {
  request(name: string, options: object, hold: (lock: unknown) => unknown): Promise<unknown>;
}

/**
 * The browser globals that the client uses. They are declared here because the package compiles
 * without the DOM types.
 */
interface Window extends Pick<EventTarget, 'addEventListener'> {
  readonly document: EventTarget & { readonly hidden: boolean };
  readonly navigator: { readonly onLine: boolean; readonly locks?: Locks };
  readonly location: { readonly href: string };
}

function isWindow(scope: object): scope is Window {
  return 'document' in scope && 'navigator' in scope && 'location' in scope;
}

/**
 * Returns access to the browser page in which the client runs, or undefined on a server and in a
 * worker.
 */
export function pageOf(url: string): Page | undefined {
  const scope: object = globalThis;
  if (!isWindow(scope)) return undefined;
  const { document, navigator, location } = scope;
  return {
    isHidden: () => document.hidden,
    isOffline: () => navigator.onLine === false,
    onChange(changed, signal) {
      document.addEventListener('visibilitychange', changed, { signal });
      scope.addEventListener('online', changed, { signal });
    },
    async takeSlot(signal) {
      // Web Locks exist only in secure contexts. Without them, tabs cannot be counted, so only
      // visible ones stream. Hidden tabs could otherwise take all connections.
      const { locks } = navigator;
      const { hidden } = document;
      if (!locks) return !hidden;
      for (let slot = hidden ? CLIENT.visibleSlots : 0; slot < CLIENT.slots; slot += 1) {
        const name = `chartmesh ${new URL(url, location.href).host} ${slot}`;
        const isTaken = await new Promise((resolve) => {
          const hold = (lock: unknown) => {
            resolve(lock);
            return lock && aborted(signal);
          };
          // A sandboxed frame may not use Web Locks, so it too streams only while it is visible.
          locks.request(name, { ifAvailable: true }, hold).catch(() => resolve(!hidden));
        });
        if (isTaken) return true;
      }
      return false;
    },
  };
}

export function aborted(signal: AbortSignal): Promise<undefined> {
  return new Promise((resolve) => {
    if (signal.aborted) resolve(undefined);
    else signal.addEventListener('abort', () => resolve(undefined));
  });
}
