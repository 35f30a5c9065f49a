import { defineKind } from '../../../src/durable/index.ts';
import { type StepOptions, sequence } from '../../../src/machine.ts';

/** Each attempt hangs until the test calls its entry of `calls`. */
export function hanging(options: StepOptions) {
  const calls: (() => void)[] = [];
  const run = () => new Promise<void>((resolve) => calls.push(resolve));
  const machine = sequence().step('resize', run, options).done();
  return { calls, run, kind: defineKind({ name: 'jobs', machine, handOverMs: 1 }) };
}
