// What the two processes of the benchmark share.

const AT_ONCE = 100;

/** The time on the system's monotonic clock, which is the same in all processes. */
export const nowMs = () => Number(process.hrtime.bigint()) / 1e6;

/** Does the work for each item, for 100 at a time. */
export async function inTurns(items, work) {
  const rest = items.entries();
  const worker = async () => {
    for (const [at, item] of rest) await work(item, at);
  };
  await Promise.all(Array.from({ length: AT_ONCE }, worker));
}

export async function until(isTrue, what) {
  const deadline = nowMs() + 30_000;
  while (!isTrue()) {
    if (nowMs() > deadline) throw new Error(`timed out waiting until ${what}`);
    await new Promise((resolve) => setTimeout(resolve, 5));
  }
}
