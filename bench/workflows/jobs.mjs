// A sequence beside the equivalent chart, and jobs of one step beside Graphile Worker.

import { ratioOf } from '../durable/rates.mjs';
import { judged } from '../support/goals.mjs';
import { contestants, measureWorkflows } from './contestants.mjs';

const CALLERS = [1, 100];
const COLUMNS = ['callers', 'program', 'perSecond', 'cpuUs', 'totalCpuUs'];

export async function measureJobs(options) {
  const [chart, ...rivals] = contestants(['Graphile Worker'], 1);
  const sequence = { ...chart, name: 'sequence', options: { ...chart.options, isSequence: true } };
  const orders = await measureWorkflows([sequence, chart], { ...options, callers: CALLERS });
  console.table(orders, COLUMNS);
  const ofOneStep = [sequence, ...rivals].map((program) => ({
    ...program,
    before: [...program.before, 'env', 'BENCH_STEPS=1'],
  }));
  console.table(await measureWorkflows(ofOneStep, { ...options, callers: CALLERS }), COLUMNS);
  return CALLERS.map((callers) => {
    const ratio = ratioOf(orders, 'totalCpuUs', callers, 'sequence', chart.name);
    return judged(`CPU time of a sequence, ${callers} callers / its chart`, ratio, {
      atMost: 1.15,
    });
  });
}
