import { defineKind } from '../../../src/durable/index.ts';
import { type StepOptions, sequence } from '../../../src/machine.ts';

export const ABORT = { type: 'cancel', abort: true } as const;

export function uploads(options: StepOptions = {}) {
  const calls: { signal: AbortSignal; resolve(value: 1): void; reject(error: Error): void }[] = [];
  const machine = sequence()
    .step(
      'upload',
      ({ signal }) => new Promise((resolve, reject) => calls.push({ signal, resolve, reject })),
      { minDelayMs: 20_000, maxDelayMs: 20_000, ...options },
    )
    .done();
  return { calls, machine, kind: defineKind({ name: 'uploads', machine }) };
}
