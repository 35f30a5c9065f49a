import type { App, AppScene } from './app.ts';

export type PaymentsApp = App<ReturnType<typeof paymentsProgram>>;

/**
 * Serves jobs of three steps, of which `pay` has `atMostOnce`. With `isHolding`, a job hangs or
 * fails in the step that its input names.
 */
export async function paymentsProgram(scene: AppScene, isHolding = false) {
  const { cluster, durable, machine, record } = scene;
  type Input = { id: string; hangsIn?: string; failsIn?: string };
  const call =
    (name: string) =>
    async ({ input, key }: { input: Input; key: string }) => {
      record(`${input.id} ${name}`, key);
      if (isHolding && input.failsIn === name) throw new Error('503');
      if (isHolding && input.hangsIn === name) await new Promise(() => {});
      await new Promise((done) => setImmediate(done));
      return name;
    };
  const options = { timeoutMs: 600_000, retries: 1_000, minDelayMs: 500, maxDelayMs: 500 };
  const steps = machine
    .sequence<Input>()
    .step('reserve', call('reserve'), options)
    .step('pay', call('pay'), { timeoutMs: 600_000, concurrency: 1, atMostOnce: true })
    .step('mail', call('mail'), options)
    .done(({ reserve, pay, mail }) => [reserve, pay, mail].join());
  const jobs = durable.entities(cluster, durable.defineKind({ name: 'payments', machine: steps }));
  await jobs.started;
  return { jobs };
}
