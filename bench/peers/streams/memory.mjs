// The live heap and buffers that streams add to each of their two ends.
import { setTimeout as sleep } from 'node:timers/promises';
import { judged } from '../../support/goals.mjs';
import { CHUNK_BYTES } from './methods.mjs';

const DOWNLOAD_BYTES = 2e9;
const MAX_ADDED_MB = 20;
const SAMPLE_MS = 300;
const MAX_SAMPLES = 1_000;
/** The most streams that one node may have open from another with the default limits. */
const OPEN_STREAMS = 5_000;
const ENDS = ['server', 'caller'];

/** `pair` must be new, so that nothing left from another load is freed during the measurement. */
export async function measureSlowDownload(pair) {
  const before = await pair.liveBytes();
  const samples = [];
  await pair.during({ method: 'download', streams: 1, isSlow: true }, async () => {
    while ((await pair.usage()).received * CHUNK_BYTES < DOWNLOAD_BYTES) {
      if (samples.length === MAX_SAMPLES) throw new Error('the download is stuck');
      samples.push(await pair.liveBytes());
      await sleep(SAMPLE_MS);
    }
  });
  return ENDS.map((end, at) => {
    const measured = Math.max(...samples.map((sample) => sample[at] - before[at])) / 1e6;
    const says = `MB that 2 GB to a slow reader add to the ${end}, most of ${samples.length} samples`;
    return judged(says, { measured }, { atMost: MAX_ADDED_MB, isCount: true });
  });
}

/** Each stream has delivered a token, and its method waits for the next one. */
export async function measureOpenStreams(pair) {
  const before = await pair.liveBytes();
  const load = { method: 'tokens', streams: OPEN_STREAMS, everyMs: 2_000 };
  const open = await pair.during(load, pair.liveBytes);
  return Object.fromEntries(ENDS.map((end, at) => [end, (open[at] - before[at]) / 1e6]));
}
