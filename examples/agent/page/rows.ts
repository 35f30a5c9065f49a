/** Reads the transcript from the server. */
import type { Place, Row } from '../messages.ts';

/** With a pause of a second, this outlasts the restart of an instance. */
const ATTEMPTS = 30;

export type LoadRows = (from: Place, lastTurn: number) => Promise<Row[]>;

export function rowsOf(url: string, chat: string, send: typeof fetch = fetch): LoadRows {
  return async ({ turn, position }, lastTurn) => {
    const query = `chat=${encodeURIComponent(chat)}&turn=${turn}&position=${position}`;
    for (let attempt = 1; ; attempt += 1) {
      let status = 0;
      try {
        const signal = AbortSignal.timeout(15_000);
        const response = await send(`${url}?${query}&lastTurn=${lastTurn}`, { signal });
        if (response.ok) return await response.json();
        status = response.status;
        throw new Error(`The messages could not be read: ${await response.text()}`);
      } catch (error) {
        if (attempt === ATTEMPTS || (status >= 400 && status < 500)) throw error;
        await new Promise((resolve) => setTimeout(resolve, 1_000));
      }
    }
  };
}
