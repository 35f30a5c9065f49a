// The service that all steps call. It records each call in the diary.
import { DEFAULT_TIMEOUT_MS, idOf, timeoutOf } from '../plan/jobs.mjs';

const ERROR_FIELDS = {
  error: {},
  hang: {},
  refusal: { retryable: false },
  retryAfter: { retryAfterMs: 2_000, delivered: 'no' },
};

export async function callProvider({ world, node, kind }, part, args) {
  const { input, key, attempt } = args;
  const call = {
    id: idOf(kind.name, input),
    item: input.item ?? 0,
    kind,
    part,
    key,
    attempt,
    node,
  };
  const { fate, ms } = world.isProviderWell ? { fate: 'ok', ms: 5 } : drawFate(world, call);
  Object.assign(call, {
    fate,
    at: world.now(),
    isLate: ms >= timeoutOf(part),
    input: new WeakRef(input),
  });
  world.diary.calls.push(call);
  const name = `${call.id} ${part.name}.${call.item} #${attempt}`;
  world.log(`${node.name} calls ${name}: ${fate} in ${ms} ms`);
  if (part.options.checkpoints) args.report({ page: args.progress ? 2 : 1 });
  // A step behaves differently once its function has read `signal`.
  const signal = part.options.ignoresSignal ? undefined : args.signal;
  await new Promise((resolve) => {
    const timer = node.clock.setTimeout(resolve, ms);
    signal?.addEventListener('abort', () => resolve(node.clock.clearTimeout(timer)));
  });
  Object.assign(call, { endedAt: world.now(), abort: signal?.reason?.reason });
  world.log(`${node.name} ends ${name}: ${call.abort ?? fate}`);
  signal?.throwIfAborted();
  if (fate in ERROR_FIELDS) throw Object.assign(new Error(`planned ${fate}`), ERROR_FIELDS[fate]);
  call.hasSucceeded = true;
  return { attempt, triggersBug: fate === 'bug' };
}

/**
 * Draws the outcome and the duration of a call. They do not depend on other calls, so they stay the
 * same while a plan shrinks.
 */
function drawFate({ chartmesh, plan }, { id, part, item, attempt, node }) {
  const random = chartmesh.seededRandom(plan.seed).fork(`${id} ${part.name} ${item} ${attempt}`);
  const pick = (values) => values[Math.floor(random.float() * values.length)];
  const fate = (random.float() < part.badShare && pick(part.fates)) || 'ok';
  const overMs = { hang: 30_000, late: pick([400, 9_000]) }[fate];
  if (overMs) return { fate, ms: Math.min(timeoutOf(part), DEFAULT_TIMEOUT_MS) + overMs };
  const meanMs = part.options.longMs ?? part.ms * (node.name === plan.options.slowWorker ? 3 : 1);
  return { fate, ms: Math.round(meanMs * (0.5 + random.float())) };
}
