/**
 * When an entity halts, the outputs of steps that had succeeded are kept with its record. This
 * module applies the option `outputs` of `retry`, which says whether to use or to discard those
 * outputs.
 */
import { thrownText } from '../../../errors/short-text.ts';
import { namedSteps } from '../../../errors/steps.ts';
import type { OfferedOutput } from '../../executor/logic/output-replay.ts';
import { renamed, stagesOf } from '../../executor/migration/migrations.ts';
import {
  type ReconciledKind,
  type RunningStep,
  runningStepsOf,
} from '../../executor/migration/reconcile.ts';
import type { RecordForm } from '../../executor/record-form.ts';
import { rulesOf } from '../../machine/step.ts';
import type { Envelope } from '../../record/envelope.ts';
import {
  isLost,
  isSameCall,
  type KeptOutput,
  type OutputChoice,
} from '../../record/kept-outputs.ts';

interface ChosenOutputs {
  readonly offered: readonly OfferedOutput[];
  /**
   * Why the operator's choice cannot be applied, so that the entity must stay halted. Null if it
   * can be applied to every output.
   */
  readonly refusal: string | null;
}

/**
 * Why the entity must not resume until the operator has chosen what happens to these outputs. Null
 * if all were kept, and are from the current version of the machine, which is then given them.
 */
export function versionRefusal(
  outputs: readonly KeptOutput[] | undefined,
  { version }: Pick<ReconciledKind, 'version'>,
): string | null {
  const lost = outputs?.filter(isLost).map(({ path }) => path) ?? [];
  if (lost.length > 0) return lostRefusal(namedSteps(lost));
  const paths = outputs?.flatMap((kept) => (kept.version === version ? [] : kept.path)) ?? [];
  if (paths.length === 0) return null;
  return `the kept output of ${namedSteps(paths)} is from another version of the machine: retry with outputs: 'use' (--outputs use) to pass it on, or with outputs: 'discard' to repeat the call`;
}

function lostRefusal(steps: string): string {
  return `the call of ${steps} has succeeded, but its output could not be kept: pass an output to \`resolve\`, or retry with outputs: 'discard' (--outputs discard) to repeat the call`;
}

/** The error for a `retry` or a `repair` after which the entity has halted again with `outputs`. */
export function haltedWithOutputs(
  cause: unknown,
  outputs: readonly KeptOutput[],
  isRepair: boolean,
): Error {
  const steps = namedSteps(outputs.map(({ path }) => path));
  const orRepair = isRepair ? ', or name its step in `newKeys` (--new-key)' : '';
  const remedy = `To repeat the call, retry with outputs: 'discard' (--outputs discard)${orRepair}`;
  return new Error(`${thrownText(cause)}. The output of ${steps} is still kept. ${remedy}`, {
    cause,
  });
}

/** @throws UnreadableRecordError */
export function chosenOutputs(
  choice: OutputChoice,
  { outputs = [], record, version }: Envelope,
  kind: ReconciledKind,
  form: RecordForm,
): ChosenOutputs {
  const steps = runningStepsOf(form.read(record), version, kind);
  const unmatched = steps.filter(({ call }) => !outputs.some((kept) => isSameCall(kept, call)));
  const offered: OfferedOutput[] = [];
  let refusal: string | null = null;
  for (const kept of outputs) {
    // A deploy can rename or move a step, but preserves its idempotency key and its attempt.
    const same = steps.find(({ call }) => isSameCall(call, kept));
    const candidates = same
      ? [same]
      : unmatched.filter(({ call }) => call.key === kept.key && call.attempt === kept.attempt);
    const subject = namedSteps([kept.path]);
    if (choice === 'discard') {
      if (candidates.some(({ logic }) => rulesOf(logic)?.atMostOnce))
        refusal = `${subject} has atMostOnce and has succeeded, so it is not called again: ${isLost(kept) ? 'pass an output' : 'use its output, or pass a corrected one'} to \`resolve\``;
      offered.push({ kept, obstacle: 'discarded' });
      continue;
    }
    if (isLost(kept)) {
      if (candidates.length > 0) refusal = lostRefusal(subject);
      offered.push({ kept, obstacle: 'version' });
      continue;
    }
    // Parallel steps may compute the same idempotency key, so the step's name must match too.
    const [step, rival] = candidates.filter((each) => same || hasName(each, kept, kind));
    if (rival || (!step && candidates.length > 0))
      refusal = `the output of ${subject} does not match exactly one step of the changed machine: pass it to \`resolve\``;
    // Label the output with the current machine version. If it is stored again before the machine
    // has consumed it, it is then still used, and not discarded as the output of another version.
    offered.push({ kept: { ...kept, ...step?.call, version: kind.version }, obstacle: null });
  }
  return { offered, refusal };
}

function hasName({ call }: RunningStep, kept: KeptOutput, kind: ReconciledKind): boolean {
  try {
    const stages = stagesOf(kind.migrations, kept.version, kind.version);
    return call.name === renamed('actors', kept.name, stages);
  } catch {
    // The migration that rewrote the record has since been removed, so compare the names as they
    // are.
    return call.name === kept.name;
  }
}
