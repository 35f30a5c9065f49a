import { defineKind } from '../../../src/durable/index.ts';
import { type StepOptions, sequence } from '../../../src/machine.ts';

export const ABORT = { type: 'cancel', abort: true } as const;

interface Call {
  readonly signal: AbortSignal;
  report(progress: unknown): void;
  resolve(value: 1): void;
  reject(error: Error): void;
}

export function uploads(options: StepOptions = {}) {
  const calls: Call[] = [];
  const machine = sequence()
    .step(
      'upload',
      ({ signal, report }) =>
        new Promise((resolve, reject) => calls.push({ signal, report, resolve, reject })),
      { minDelayMs: 20_000, maxDelayMs: 20_000, ...options },
    )
    .done();
  return { calls, machine, kind: defineKind({ name: 'uploads', machine }) };
}
