import { context, createTraceState, ROOT_CONTEXT, trace } from '@opentelemetry/api';
import { expect, onTestFinished } from 'vitest';
import { telemetry } from '../../src/telemetry/index.ts';
import { LocalNode } from '../support/local-node.ts';
import { Collected } from '../support/telemetry.ts';

/** Each test has a provider of its own. */
const tracer = () => trace.getTracer('the program');

/** An application span on the node that does the work. */
export function work(name = 'work'): void {
  tracer().startSpan(name).end();
}

/** A request from outside, with a `tracestate`. */
const CALLER = trace.setSpanContext(ROOT_CONTEXT, {
  traceId: '1'.repeat(32),
  spanId: '2'.repeat(16),
  traceFlags: 1,
  traceState: createTraceState('vendor=a b,other=1'),
});

export async function startPair() {
  const collected = new Collected();
  const a = await LocalNode.start({ nodeName: 'a' });
  const b = await LocalNode.start({ nodeName: 'b', seeds: [a.id] });
  await a.journal.waitForUp(b.id, 5_000);
  for (const { cluster } of [a, b]) onTestFinished(telemetry(cluster));
  /** Runs an ask within a span, and returns the span names from the work's span up to that one. */
  const trail = async (ask: () => Promise<unknown>, last = 'work') => {
    await context.with(CALLER, () =>
      tracer().startActiveSpan('shop', async (span) => {
        await ask();
        span.end();
      }),
    );
    const find = () => collected.spans.findLast(({ name }) => name === last);
    await expect.poll(find).toBeDefined();
    expect(find()?.spanContext().traceState?.serialize()).toBe('vendor=a b,other=1');
    const names: string[] = [];
    let span = find();
    while (span) {
      names.push(span.name);
      const { traceId } = span.spanContext();
      const parent = span.parentSpanContext;
      span = collected.spans.find(
        (each) =>
          each.spanContext().spanId === parent?.spanId && each.spanContext().traceId === traceId,
      );
    }
    return names;
  };
  return { a, b, collected, trail };
}
