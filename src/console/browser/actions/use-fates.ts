/** Follows the entities that a bulk action has resumed, for as long as its dialog is open. */
import { useRef, useState } from 'preact/hooks';
import {
  countFates,
  type FailureGroup,
  type Fate,
  type FateCounts,
  isOpen,
} from '../../../support/fates.ts';
import { type Fates, sumOfCauses } from '../../protocol/actions.ts';
import type { Place } from '../../protocol/place.ts';
import { sleep } from '../parts/platform.ts';
import { post } from '../parts/requests.ts';

const KEYS_PER_REQUEST = 200;
/** The pause after each request, so that following many entities does not load the cluster. */
const PAUSE_MS = 500;

export interface Followed {
  readonly counts: FateCounts;
  /** The causes of those that are halted. */
  readonly halts: readonly FailureGroup[];
  follow(keys: readonly string[]): void;
}

export function useFates({ machine }: Place, isShown: { readonly current: boolean }): Followed {
  const { current: fates } = useRef(new Map<string, Fate>());
  /** The keys whose fates may still change, in the order in which they are read next. */
  const { current: waiting } = useRef<string[]>([]);
  const isPolling = useRef(false);
  const [counts, setCounts] = useState<FateCounts>({});
  const [halts, setHalts] = useState<readonly FailureGroup[]>([]);

  async function poll() {
    isPolling.current = true;
    while (waiting.length > 0 && isShown.current) {
      const keys = waiting.splice(0, KEYS_PER_REQUEST);
      const reply = await post<Fates>('fates', { machine }, { keys }).catch(() => null);
      for (const [at, key] of keys.entries()) {
        const fate = reply?.fates[at] ?? 'unknown';
        fates.set(key, fate);
        if (isOpen(fate)) waiting.push(key);
      }
      setCounts(countFates(fates.values()));
      if (reply) setHalts((known) => sumOfCauses(known, reply.halts));
      await sleep(PAUSE_MS);
    }
    isPolling.current = false;
  }

  function follow(keys: readonly string[]): void {
    for (const key of keys) fates.set(key, 'unknown');
    waiting.push(...keys);
    setCounts(countFates(fates.values()));
    if (!isPolling.current) void poll();
  }

  return { counts, halts, follow };
}
