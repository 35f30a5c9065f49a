import { defineKind } from 'chartmesh/durable';
import { cron, limit, sequence } from 'chartmesh/machine';
import { encodeScene, resize } from './media.ts';

const forWorkers = { forgetAfterMs: 7 * 86_400_000, handOverMs: 25_000 };
const light = limit('light', { perNode: 10 });
const heavy = limit('heavy', { perNode: 1 });

export const thumbnailKind = defineKind({
  ...forWorkers,
  name: 'thumbnails',
  machine: sequence<{ album: string; file: string }>()
    .step('resize', ({ input, key, signal }) => resize(input.file, key, signal), {
      limit: light,
      retries: 2,
      mayFail: 'always',
    })
    .done(),
});

export const videoKind = defineKind({
  ...forWorkers,
  name: 'videos',
  machine: sequence<{ scenes: number }>()
    .step(
      'encode',
      async ({ input, progress, report, signal }) => {
        for (let scene = Number(progress ?? 0); scene < input.scenes; scene += 1) {
          await encodeScene(signal);
          report(scene + 1);
        }
      },
      { limit: heavy, mayFail: 'always' },
    )
    .done(),
});

export const cleanupKind = defineKind({
  ...forWorkers,
  name: 'cleanups',
  machine: sequence()
    .step('clean', () => console.log('emptied the trash'), { limit: light, mayFail: 'always' })
    .done(),
  schedule: cron('* * * * *', 'UTC'),
});
