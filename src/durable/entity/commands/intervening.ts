/**
 * Runs a `retry` command that carries an intervention: the result of a step, or an event. It gets a
 * write of its own, together with the command's receipt, so that it applies once.
 */
import type { Execution } from '../../executor/execution.ts';
import { openWorkOf } from '../../executor/shown-work.ts';
import { repeatedByRetry } from '../../record/halted-calls.ts';
import { intervene } from '../requests/intervention.ts';
import { answered, failed, type Outcome } from '../requests/outcome.ts';
import type { Entry } from '../requests/queue.ts';
import type { EntityParts } from '../state/entity-parts.ts';
import { unreachable } from '../state/lifecycle.ts';
import { DUPLICATE_WINDOW_MS } from '../state/receipt-lookup.ts';
import type { Kept } from '../storage/next-row.ts';
import { stillHaltedText } from './still-halted.ts';

export type InterventionResult =
  /** The command has had no effect now, and its caller gets this outcome. */
  | { readonly outcome: Outcome }
  /** The machine has taken the intervention. With `halt`, the entity must be stored as halted. */
  | { readonly halt: Kept | undefined };

export function runIntervention(
  { request, refusal: earlier, caller }: Entry,
  { record, host, assignment }: EntityParts,
  execution: Execution | null,
): InterventionResult {
  if (request.type !== 'retry' || !request.intervention || request.id === null) unreachable();
  const { id, intervention, by = null } = request;
  const { halted } = record;
  if (execution?.asks.get(id) ?? record.answerTo(id)) return { outcome: answered({ value: true }) };
  if ('event' in intervention && halted === null) return { outcome: answered({ value: false }) };
  if (execution === null) return { outcome: failed('not_found', 'no', undefined) };
  const isResolving = halted !== null && 'step' in intervention;
  const open = isResolving ? execution.openCalls(record.envelope?.haltedCalls) : null;
  const stored = isResolving && { storedKey: storedKeyOf(intervention.step, record, host) };
  const refusal =
    earlier ?? intervene(execution, { ...intervention, ...stored }, by, assignment.kind);
  if (refusal) return { outcome: failed(refusal.reason, 'no', refusal.cause) };
  const { clock, form } = host;
  const remainingMs = Math.max(0, (caller?.givenUpAt ?? 0) - clock.now());
  const until = clock.wallNow() + remainingMs + DUPLICATE_WINDOW_MS;
  execution.replies.close(
    execution.asks.begin({ id, print: null, until, back: null }),
    form.nothing,
  );
  execution.deferred.release();
  // Resuming would repeat the other calls, perhaps after the provider has forgotten their keys.
  const { unknown = [], calls } = open?.remaining() ?? {};
  if (halted === null || unknown.length === 0) return { halt: undefined };
  execution.holdAttempts();
  const text = stillHaltedText(unknown, repeatedByRetry(calls), halted);
  return { halt: { halted: text, haltedCalls: calls } };
}

/**
 * A halted record is not rewritten after a deploy, so operators see the stored path of a step that
 * has been renamed since. Its key still identifies it, unless another step has the same one.
 */
function storedKeyOf(
  path: string,
  { envelope }: EntityParts['record'],
  { form }: EntityParts['host'],
): string | undefined {
  const { steps = [] } = envelope ? openWorkOf(form.read(envelope.record).root, true) : {};
  const key = steps.find(({ id }) => id === path)?.key;
  return steps.filter((step) => step.key === key).length === 1 ? key : undefined;
}
