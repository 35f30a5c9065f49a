/** Polls the data of the open view. */
import { useEffect, useState } from 'preact/hooks';
import type { Frame, Live } from '../../protocol/views.ts';
import { freeze, sleep } from './platform.ts';
import { RequestError, request } from './requests.ts';
import { messageOf } from './words.ts';

const POLL_MS = 1_000;
/** While a poll has taken longer than this, the view is shown as out of date. */
const LATE_MS = 5_000;
/**
 * A poll that takes longer than this is assumed to have a dead connection. A frozen node can delay
 * one by several seconds.
 */
const TIMEOUT_MS = 30_000;

export interface Polled {
  readonly frame?: Frame;
  /** The request that `view` belongs to. */
  readonly path?: string;
  readonly view?: unknown;
  /** Whether the current poll is overdue. */
  readonly isLate?: boolean;
  /** Why the last poll, for the request `path`, has failed. */
  readonly failure?: { readonly path: string; readonly text: string; readonly status: number };
}

export function useLive(path: string): Polled {
  const [polled, setPolled] = useState<Polled>({});
  useEffect(() => {
    let isOpen = true;
    let tag = '';
    const poll = async (): Promise<(known: Polled) => Polled> => {
      try {
        const headers = tag ? { 'if-none-match': tag } : {};
        const response = await request(path, { headers, signal: AbortSignal.timeout(TIMEOUT_MS) });
        // Render again even if nothing has changed, since ages have grown.
        if (response.status === 304) return (known) => ({ ...known });
        const { frame, view, failure }: Live<unknown> = await response.json();
        tag = response.headers.get('etag') ?? '';
        if (failure === undefined) return () => ({ frame, path, view });
        return (known) => ({ ...known, frame, failure: { path, text: failure, status: 200 } });
      } catch (error) {
        tag = '';
        freeze();
        const status = error instanceof RequestError ? error.status : 0;
        const failure = { path, text: messageOf(error), status };
        // A user who has lost access must not keep the data on the screen.
        if (status === 401) return () => ({ failure });
        return (known) => ({ ...known, failure, ...(status === 403 && { view: undefined }) });
      }
    };
    void (async () => {
      for (let isFirst = true; isOpen; isFirst = false) {
        // A background tab does not poll, so that it puts no load on the cluster.
        if (isFirst || !document.hidden) {
          const answer = poll();
          const isLate = !(await Promise.race([answer, sleep(LATE_MS)]));
          if (isOpen && isLate) setPolled((known) => ({ ...known, isLate }));
          const update = await answer;
          if (isOpen) setPolled((known) => ({ ...update(known), isLate: false }));
        }
        await sleep(POLL_MS);
      }
    })();
    return () => {
      isOpen = false;
    };
  }, [path]);
  return polled;
}
