// Starts the server and the caller of a program, and measures both.
import { setTimeout as sleep } from 'node:timers/promises';
import { PINNED } from '../../support/rounds.mjs';

const PROCESS = new URL('process.mjs', import.meta.url);
const WARM_UP_STEP_MS = 400;
/** Bounds the warm-up on a slow machine. */
const MAX_WARM_UP_STEPS = 20;

export async function startPair(boot, program, isPinned) {
  const ends = ['server', 'caller'].map((end) =>
    boot(`${program.name}, ${end}`, PROCESS, isPinned ? PINNED : []),
  );
  const [server, caller] = ends;
  await caller.ask('connect', program, await server.ask('serve', program));
  const askBoth = (command) => Promise.all(ends.map((end) => end.ask(command)));

  async function usage() {
    const [ofServer, { cpuUs, received }] = await askBoth('usage');
    return { cpuUs: ofServer.cpuUs + cpuUs, received };
  }

  /** Runs `work` while the streams of a load are open. */
  async function during(load, work) {
    await caller.ask('open', load);
    const result = await work();
    await server.ask('endStreams');
    await caller.ask('untilEnded');
    return result;
  }

  async function usOfEachItem(work) {
    const before = await usage();
    await work();
    const after = await usage();
    return (after.cpuUs - before.cpuUs) / (after.received - before.received);
  }

  /**
   * The CPU time of both processes for each item. A fast stream is measured as a whole, because its
   * server may be far ahead of its caller. Paced streams are measured while they are all open.
   */
  function itemUs(load, ms) {
    if (load.everyMs) return during(load, () => usOfEachItem(() => sleep(ms)));
    return usOfEachItem(() => caller.ask('read', load, Math.ceil(load.itemsPerMs * ms)));
  }

  return {
    name: program.name,
    usage,
    during,
    askFor: (ms) => caller.ask('askFor', ms),
    /** The live heap and buffers of the server and of the caller. */
    liveBytes: () => askBoth('liveBytes'),

    itemUs,

    /** Counts CPU time, because V8 compiles code only after it has run often enough. */
    async warmUp(load) {
      const until = (await usage()).cpuUs + load.warmUpMs * 1_000;
      for (let step = 0; step < MAX_WARM_UP_STEPS && (await usage()).cpuUs < until; step += 1)
        await itemUs(load, WARM_UP_STEP_MS);
    },
  };
}
