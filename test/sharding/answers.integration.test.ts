import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { NoShardSubscriberError, ShardingError } from '../../src/errors/sharding.ts';
import { Envelope } from '../../src/sharding/envelope/envelope.ts';
import { writeFailure } from '../../src/sharding/envelope/failure.ts';
import { CarriedTransport } from '../../src/sharding/requests/carried-transport.ts';
import { Puppet } from './answers.fixtures.ts';
import { PatientClock } from './patient-clock.ts';

type Step =
  | { readonly does: 'ask'; readonly timeoutMs: number; readonly isCancellable: boolean }
  | {
      readonly does: 'answer';
      readonly which: number;
      readonly fails: boolean;
      readonly times: number;
    }
  | { readonly does: 'forge'; readonly exchange: number }
  | { readonly does: 'abort'; readonly which: number }
  | { readonly does: 'pass'; readonly ms: number }
  | { readonly does: 'close'; readonly timeoutMs: number };

const which = fc.nat({ max: 30 });
const steps = fc.array(
  fc.oneof(
    {
      weight: 6,
      arbitrary: fc.record({
        does: fc.constant('ask' as const),
        timeoutMs: fc.integer({ min: 1, max: 100 }),
        isCancellable: fc.boolean(),
      }),
    },
    {
      weight: 4,
      arbitrary: fc.record({
        does: fc.constant('answer' as const),
        which,
        fails: fc.boolean(),
        times: fc.integer({ min: 1, max: 3 }),
      }),
    },
    {
      weight: 1,
      arbitrary: fc.record({
        does: fc.constant('forge' as const),
        exchange: fc.oneof(fc.integer(), fc.double(), fc.maxSafeInteger()),
      }),
    },
    { weight: 2, arbitrary: fc.record({ does: fc.constant('abort' as const), which }) },
    {
      weight: 2,
      arbitrary: fc.record({ does: fc.constant('pass' as const), ms: fc.nat({ max: 60 }) }),
    },
    {
      weight: 1,
      arbitrary: fc.record({ does: fc.constant('close' as const), timeoutMs: fc.nat({ max: 50 }) }),
    },
  ),
  { minLength: 1, maxLength: 60, size: 'max' },
);

/** Records each request, its result and its possible results. */
class Ledger {
  readonly #outcomes: (string | ShardingError | null)[] = [];
  readonly #aborts: (AbortController | null)[] = [];

  ask(transport: CarriedTransport, clock: PatientClock, step: Step & { does: 'ask' }): void {
    const index = this.#outcomes.push(null) - 1;
    const controller = step.isCancellable ? new AbortController() : null;
    this.#aborts.push(controller);
    const envelope = new Envelope({ shard: 1, type: 'ask', data: `${index}` }, clock);
    const options = { timeoutMs: step.timeoutMs, signal: controller?.signal };
    transport.request(envelope, options).then(
      (data) => this.#settle(index, Buffer.from(data).toString()),
      (error: unknown) => {
        expect(error).toBeInstanceOf(ShardingError);
        if (error instanceof ShardingError) this.#settle(index, error);
      },
    );
  }

  abort(index: number): void {
    this.#aborts[index]?.abort();
  }

  /** Checks that every request has settled, and every success with its own answer. */
  check(): void {
    for (const [index, outcome] of this.#outcomes.entries()) {
      expect(outcome).not.toBe(null);
      if (typeof outcome === 'string') expect(outcome).toBe(`${index}`);
    }
  }

  #settle(index: number, outcome: string | ShardingError): void {
    expect(this.#outcomes[index]).toBe(null);
    this.#outcomes[index] = outcome;
  }
}

test('each request settles exactly once and never with another’s answer, despite late, duplicate and forged answers, cancels and closing', async () => {
  await fc.assert(
    fc.property(steps, async (planned) => {
      const clock = new PatientClock();
      const puppet = new Puppet();
      const transport = new CarriedTransport(puppet, { clock });
      const ledger = new Ledger();
      for (const step of planned) await take(step, { clock, puppet, transport, ledger });
      // Longer than all timeouts, because closing the transport would empty the table.
      await clock.pass(200);
      expect(transport.load()).toMatchObject({ pending: 0, working: 0, waiting: 0 });
      await transport.close();
      // Late answers find no pending request.
      for (const { exchange, data } of puppet.sent) puppet.answered(exchange, { data });
      await clock.quiet();
      ledger.check();
      expect(clock.pending).toBe(0);
      expect(new Set(puppet.cancelled).size).toBe(puppet.cancelled.length);
    }),
    { numRuns: 150 },
  );
});

interface Stage {
  readonly clock: PatientClock;
  readonly puppet: Puppet;
  readonly transport: CarriedTransport;
  readonly ledger: Ledger;
}

async function take(step: Step, { clock, puppet, transport, ledger }: Stage): Promise<void> {
  switch (step.does) {
    case 'ask':
      return ledger.ask(transport, clock, step);
    case 'answer': {
      const frame = puppet.sent[step.which];
      if (frame === undefined) return;
      const failure = writeFailure(new NoShardSubscriberError(frame.shard));
      for (let time = 0; time < step.times; time += 1) {
        puppet.answered(frame.exchange, step.fails ? { failure } : { data: frame.data });
      }
      return;
    }
    case 'forge':
      return puppet.answered(step.exchange, { data: Buffer.from('forged') });
    case 'abort':
      return ledger.abort(step.which);
    case 'pass':
      return clock.pass(step.ms);
    case 'close':
      return void transport.close({ timeoutMs: step.timeoutMs });
  }
}
