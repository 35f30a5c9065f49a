// Single asks and whole workflows of today's build, beside those of the last release.
import { LAST_RELEASE } from '../../harness/release.mjs';
import { measureRates, ratioOf } from '../durable/rates.mjs';
import { judged } from '../support/goals.mjs';
import { hasRelease, releaseDist } from '../support/release.mjs';
import { measureMemory, measureWorkflows, onOwnServers } from './contestants.mjs';

/** Returns a goal for each load: today's build costs no more than the release. */
export async function besideRelease({ rounds, ms, seconds }) {
  if (!hasRelease()) return [];
  const asks = await onOwnServers(buildsOf('../durable/chartmesh.mjs'), (programs) =>
    measureRates({
      server: programs[0].server,
      programs,
      callers: [1],
      rounds,
      ms,
      warmUpCount: 15_000,
    }),
  );
  console.table(asks, ['callers', 'program', 'perSecond', 'p50Ms', 'cpuUs']);
  const programs = buildsOf('chartmesh.mjs');
  const workflows = await measureWorkflows(programs, { callers: [1, 100], rounds, ms });
  console.table(workflows, ['callers', 'program', 'perSecond', 'cpuUs', 'serverCpuUs']);
  const heaps = [];
  for (const program of programs) {
    const { count, liveBytes } = await measureMemory(program, 100, seconds);
    heaps.push({
      callers: 100,
      program: program.name,
      count,
      liveBytes,
      rounds: { liveBytes: [liveBytes] },
    });
  }
  console.table(heaps, ['program', 'count', 'liveBytes']);
  return [
    compared('time of an ask', asks, 'p50Ms', 1),
    compared('CPU time of a workflow', workflows, 'totalCpuUs', 1),
    compared('CPU time of a workflow', workflows, 'totalCpuUs', 100),
    compared('live heap', heaps, 'liveBytes', 100),
  ];
}

/** Today's build runs twice, to show how much two equal processes differ. */
function buildsOf(path) {
  const file = new URL(path, import.meta.url);
  return [
    { name: 'today', file },
    { name: LAST_RELEASE, file, before: ['env', `BENCH_DIST=${releaseDist()}`] },
    { name: 'today again', file },
  ];
}

function compared(what, rows, figure, callers) {
  const [one, other] = ['today', 'today again'].map((name) =>
    ratioOf(rows, figure, callers, name, LAST_RELEASE),
  );
  const [mean, noise] = [
    (one.measured + other.measured) / 2,
    Math.abs(one.measured - other.measured),
  ];
  const isEqual = Math.abs(mean - 1) <= noise;
  const says = `${what}, ${callers} callers / ${LAST_RELEASE} (${isEqual ? 'within the ' : ''}noise of ${noise.toFixed(2)})`;
  const range = { from: Math.min(one.from, other.from), to: Math.max(one.to, other.to) };
  return judged(says, { measured: isEqual ? 1 : mean, ...range }, { atMost: 1, ofRelease: true });
}
