// Taken at import, so the fake timers of a test do not stop the wait.
const { performance, setImmediate, setTimeout } = globalThis;

/** Only a failing test waits for so long. */
const DEADLINE_MS = 60_000;

/**
 * Waits until the condition holds. Polls on every tick of the event loop, so that a test also sees
 * a transient state. `everyMs` is for a condition that costs more, such as a request.
 */
export async function until(
  condition: () => boolean | Promise<boolean>,
  { everyMs = 0 } = {},
): Promise<void> {
  const deadline = performance.now() + DEADLINE_MS;
  while (!(await condition())) {
    if (performance.now() > deadline) throw new Error(`not within a minute: ${condition}`);
    await new Promise((go) => (everyMs === 0 ? setImmediate(go) : setTimeout(go, everyMs)));
  }
}
