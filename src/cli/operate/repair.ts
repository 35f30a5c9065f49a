/** `repair`: changes the context of a halted entity, and lets it go on. */

import { hasPlaceholder } from '../../durable/command-options.ts';
import type { PlannedWork, RepairPlan } from '../../durable/entity/repair/plan.ts';
import type { Difference } from '../../durable/entity/repair/value-differences.ts';
import { RepairError } from '../../durable/repair-error.ts';
import { ClusterError, preview } from '../../errors.ts';
import { isPlain } from '../../fields.ts';
import { HIDDEN } from '../../redaction/redaction.ts';
import { counted } from '../../support/plurals.ts';
import { quoted } from '../../support/shell.ts';
import { systemClock } from '../../system/clock.ts';
import type { Call, Command } from '../call/call.ts';
import { confirm } from '../call/confirm.ts';
import { findEntity, operatorOf } from '../call/targets.ts';
import { missingEntity } from '../inspect/no-effect.ts';
import { dueText } from '../terminal/durations.ts';
import { jsonIn } from '../terminal/events.ts';
import { NoEffectError, UsageError } from '../terminal/failures.ts';
import { oneLine, printable } from '../terminal/printer.ts';
import { viewOf } from './interventions.ts';
import { sayOutcome } from './outcomes.ts';
import { noteWaitingCreation } from './waiting-creations.ts';

/** A `RepairError` with a hint that names commands and flags. */
class NotRepairedError extends ClusterError {
  readonly code = 'NOT_REPAIRED';
  readonly hint: string;

  constructor({ message, cause }: RepairError, hint: string) {
    super(message, cause === undefined ? undefined : { cause });
    this.hint = hint;
  }
}

const DOUBTS = {
  event: 'its input is computed from an event, which is not stored',
  differs: 'the context does not reproduce its current input',
  unknown: 'it was spawned, or its input cannot be traced to a single `invoke`',
  computed: 'that was computed before the repair',
  copy: 'this copy from the time of its step has other values in the changed fields',
  type: 'an event must remain an object with the same type',
} as const;

const MIGRATES = 'Before anything runs, its migration changes these values again:';

const STAYS =
  "The repair does not change the entity's state, or anything that it has already computed or sent. An `always` transition sees the change only at the next event.";

export const repair: Command = {
  takes: ['ENTITY', 'CHANGES'],
  own: ['input'],
  run: async (call) => {
    const { guest, target, event: changes, options } = call;
    if (!isPlain(changes))
      throw new UsageError('CHANGES must be a JSON object with the fields to set');
    const inputs = await inputsOf(call);
    if (hasPlaceholder([changes, inputs])) {
      const hint = '`chartmesh snapshot` prints the real values.';
      throw new UsageError(
        `${HIDDEN} is the placeholder for a hidden value, and would overwrite the real value`,
        hint,
      );
    }
    const { ref, handle } = await findEntity(guest, target);
    await noteWaitingCreation(call, 'repair', ref);
    const { applied, plan } = await handle
      .repair(ref.key, changes, {
        ...options,
        inputs,
        newKeys: call.flags['new-key'],
        reveal: call.flags.reveal,
        by: operatorOf(call),
        confirm: async (shown) => {
          const head = `${target} will be changed, and then resumed:`;
          await confirm(call, [
            head,
            ...linesOf(call, shown),
            ...(await keptLinesOf(call, shown)),
            STAYS,
          ]);
          return true;
        },
      })
      .catch((error: unknown) => {
        throw error instanceof RepairError ? explain(call, error) : error;
      });
    if (!applied) {
      printPlan(call, plan);
      const hint =
        'To change the input of an invocation, add --input NAME=JSON. ' +
        'To resume it unchanged, use `chartmesh retry`.';
      return call.warn(new NoEffectError(`${target} has these values already`, hint));
    }
    const { differences, migration = [], invocations, moreEvents } = plan;
    await sayOutcome(call, `${target} is changed`, {
      id: target,
      differences,
      ...(migration.length > 0 && { migration }),
      invocations,
      moreEvents,
    });
  },
};

function linesOf({ flags }: Call, plan: RepairPlan): readonly string[] {
  const { differences, migration = [], invocations, moreEvents } = plan;
  const lines = [
    ...differences.map(differenceLine),
    ...invocations.map(workLineOf),
    ...(moreEvents > 0 ? [`  and ${counted(moreEvents, 'more event')}`] : []),
    ...(migration.length > 0 ? [MIGRATES, ...migration.map(differenceLine)] : []),
    ...invocations.flatMap(keyLinesOf),
  ];
  const hasHidden = !flags.reveal && lines.some((line) => line.includes(HIDDEN));
  return hasHidden ? [...lines, 'Add --reveal to see the hidden values.'] : lines;
}

async function keptLinesOf(call: Call, { invocations }: RepairPlan): Promise<readonly string[]> {
  const { keptOutputs = [] } = (await viewOf(call)) ?? {};
  return keptOutputs.map(({ id, key }) =>
    invocations.some((each) => each.key?.value === key && !each.isChanged)
      ? `${id} has succeeded, and its kept output will be reused.`
      : `${id} has already succeeded. This repair discards its kept output, so the step may run a second time.`,
  );
}

/** Prints a plan that is not applied. */
function printPlan(call: Call, plan: RepairPlan): void {
  const lines = linesOf(call, plan);
  if (call.flags.json || lines.length === 0) return;
  const text = [`The plan for ${call.target}:`, ...lines].map((line) => `${printable(line)}\n`);
  call.around.stderr.write(text.join(''));
}

/**
 * The values of `--input`, by name.
 *
 * @throws UsageError
 */
async function inputsOf({ flags, around }: Call): Promise<Readonly<Record<string, unknown>>> {
  const inputs = new Map<string, unknown>();
  for (const given of flags.input ?? []) {
    // The id of a spawned actor may end with `=`.
    const [, name, json] = /^(.+?)=([^=].*)$/s.exec(given) ?? [];
    if (name === undefined || json === undefined) {
      throw new UsageError(`--input takes NAME=JSON, got ${preview(given)}`);
    }
    if (inputs.has(name)) throw new UsageError(`--input has ${preview(name)} twice`);
    inputs.set(name, await jsonIn(json, around, 'the input', '{"cents":10}'));
  }
  return Object.fromEntries(inputs);
}

/** Prints a refused plan, and returns the error with a remedy for the command line. */
function explain(call: Call, error: RepairError): ClusterError {
  const { reason, plan } = error;
  if (reason === 'not_found') return missingEntity(call.target);
  if (reason === 'unconfirmed') {
    const hint = `Check \`chartmesh show ${quoted(call.target)}\` before you repeat the repair.`;
    return new NotRepairedError(error, hint);
  }
  if (plan === undefined || (reason !== 'undecided' && reason !== 'unknown_invocation')) {
    return new NotRepairedError(error, 'Run `chartmesh show` for its current state.');
  }
  printPlan(call, plan);
  if (reason === 'undecided') return new NotRepairedError(error, decisionHint(plan));
  const names = plan.invocations.map(({ name }) => name).join(', ');
  return new UsageError(error.message, `It has ${names || 'none'}.`);
}

function decisionHint({ invocations }: RepairPlan): string {
  const sent = invocations.find(({ doubt }) => doubt === 'sent');
  const name = quoted((sent ?? invocations.find(({ doubt }) => doubt))?.name ?? '');
  return sent
    ? `Choose one: --new-key ${name} sends a new request with the new input, and --input ${name}='{}' uses the answer to the old request.`
    : `Choose for each input: --input ${name}='{"FIELD":VALUE}' sets fields of it, and --input ${name}='{}' accepts it as the plan shows it.`;
}

function workLineOf({ name, part, value, doubt, event, due, receiver }: PlannedWork): string {
  const given = [
    value === undefined ? `no ${part}` : `the ${part} ${oneLine(value)}`,
    ...(event === undefined ? [] : [`for the event ${oneLine(event)}`]),
    ...(receiver === undefined ? [] : [`still goes to ${String(receiver)}`]),
    ...(due === undefined ? [] : [`and keeps its time (${dueText(due, systemClock.wallNow())})`]),
  ].join(', ');
  const [subject, verb] = part === 'output' ? ['the entity', 'end'] : [name, 'run'];
  if (doubt === null) return `  ${subject} ${verb}s with ${given}`;
  if (doubt === 'sent') return `  ${name} has already asked with ${given}`;
  const isMachine = part === 'context' && doubt === 'differs';
  const cause = isMachine ? 'it started with an input from the old context' : DOUBTS[doubt];
  return `  ${subject} would ${verb} with ${given}, but ${cause}`;
}

/**
 * Warns about the idempotency key of a changed step. A call that failed here may still have
 * succeeded at the provider, with the old input.
 */
function keyLinesOf({ name, key, isChanged }: PlannedWork): readonly string[] {
  if (key?.isNew) {
    return [
      `${name} gets the new key ${key.value}. If an earlier attempt has reached its provider, the work is then done twice.`,
    ];
  }
  if (key === null || !isChanged) return [];
  return [
    `${name} keeps its key ${key.value}. If an earlier attempt has reached its provider, the old input may have taken effect, and the provider may repeat that answer or refuse the call.`,
    `Look up the key at the provider first. To make a new call, add --new-key ${quoted(name)}.`,
  ];
}

export function differenceLine({ path, from, to, lostTypes }: Difference): string {
  const text = (value: unknown) => (value === undefined ? 'missing' : oneLine(value));
  const isOtherType = from != null && to != null && typeof from !== typeof to;
  const note = from === undefined ? ' (a new field)' : isOtherType ? ' (another type)' : '';
  const loss = lostTypes && ` (loses the type ${lostTypes.join(', ')})`;
  return `  ${path}: ${text(from)} -> ${text(to)}${loss ?? note}`;
}
