/** `reopen`: puts one or many finished entities back into an active state. */
import { hasPlaceholder } from '../../durable/command-options.ts';
import type { ReopenPlan } from '../../durable/entity/commands/reopen-plan.ts';
import type { ReopenOptions } from '../../durable/reopen.ts';
import { ReopenError } from '../../durable/reopen-error.ts';
import { adviceFor } from '../../errors/unknown-name.ts';
import { ClusterError, preview } from '../../errors.ts';
import { isPlain } from '../../fields.ts';
import { positionText } from '../../inventory/machine-record.ts';
import { idsByPath } from '../../inventory/state-values.ts';
import { handleOf } from '../../operations/handles.ts';
import { InventoryReader } from '../../operations/inventory/reader.ts';
import { HIDDEN } from '../../redaction/redaction.ts';
import { counted } from '../../support/plurals.ts';
import { quoted } from '../../support/shell.ts';
import { systemClock } from '../../system/clock.ts';
import type { BaseCall, Call, Command } from '../call/call.ts';
import { confirm } from '../call/confirm.ts';
import { entityIn, findEntity, operatorOf } from '../call/targets.ts';
import { dueText } from '../terminal/durations.ts';
import { jsonIn } from '../terminal/events.ts';
import { NoEffectError, NotFoundError, UsageError } from '../terminal/failures.ts';
import { oneLine, printable } from '../terminal/printer.ts';
import { actOnMany, isMany, namingLines } from './many.ts';
import { differenceLine } from './repair.ts';

/**
 * A bulk reopen fails without asking for confirmation if this many entities refuse before any of
 * them returns a plan.
 */
const MAX_REFUSED_PLANS = 20;

const AGAIN = 'To reopen a second time on purpose, add --once with a new name.';

/** A `ReopenError` with a hint that names the flag. */
class UnacceptedError extends ClusterError {
  readonly code = 'NOT_REOPENED';
  readonly hint: string;

  constructor(message: string, { risks }: ReopenPlan) {
    super(message);
    const names = quoted(risks.map(({ name }) => name).join(','));
    this.hint = `Correct the JSON changes, choose a later state, or accept each risk of the plan: --accept ${names}`;
  }
}

export const reopen: Command = {
  takes: ['ENTITY|KIND', 'CHANGES'],
  optional: 1,
  own: ['filters', 'once', 'to', 'reopen'],
  read: readOptions,
  run: (call) => {
    const options = { ...(call.event as ReopenOptions), ...call.options, by: operatorOf(call) };
    return call.target.includes('/') && !isMany(call)
      ? reopenOne(call, options)
      : reopenMany(call, options);
  },
};

async function readOptions({ target, second, flags, around }: BaseCall): Promise<ReopenOptions> {
  const { from, to, accept = [], once } = flags;
  if (target === '') throw new UsageError('name an ENTITY or a KIND');
  if (!from || !to)
    throw new UsageError('pass the final state with --from, and the new state with --to');
  if (once === '') throw new UsageError('--once is empty');
  const changes = await jsonIn(second || '{}', around, 'the change', '{"validDays":30}');
  if (!isPlain(changes))
    throw new UsageError('CHANGES must be a JSON object with the fields to set');
  if (hasPlaceholder(changes)) {
    const hint = '`chartmesh snapshot` prints the real values.';
    throw new UsageError(
      `${HIDDEN} is the placeholder for a hidden value, and would overwrite the real value`,
      hint,
    );
  }
  return { from, to: namesIn(to), accept: accept.flatMap(namesIn), once, changes };
}

function namesIn(list: string): readonly string[] {
  return list.split(',').flatMap((name) => name.trim() || []);
}

async function reopenOne(call: Call, options: ReopenOptions): Promise<void> {
  const { guest, target, printer } = call;
  const { ref, handle } = await findEntity(guest, target);
  const ask = (plan: ReopenPlan) => confirm(call, planLines(target, plan)).then(() => true);
  const { plan } = await handle
    .reopen(ref.key, { ...options, confirm: ask })
    .catch((error: unknown) => Promise.reject(explain(call, error, [])));
  if (plan === null) return call.warn(new NoEffectError(`${target} was already reopened`, AGAIN));
  const { stamp: _, ...facts } = plan;
  printer.say([`${target} is reopened in ${positionText(plan.state)}`], { id: target, ...facts });
}

/**
 * Checks that the `--from` state exists. A misspelt state would select no entity, so no node would
 * report the mistake.
 *
 * @throws NotFoundError
 */
async function checkFrom({ guest, target, options }: Call, from: string): Promise<void> {
  const reader = new InventoryReader(guest);
  const { machines } = await reader.running(options);
  const total = machines.find(({ machine }) => machine === `entity:${target}`);
  const chart = total && (await reader.chart(total, options));
  const paths = chart ? [...idsByPath(chart).keys()] : [];
  if (paths.length === 0 || paths.includes(from)) return;
  const problem = `${target} has no state ${preview(from)}; ${adviceFor(from, paths)}`;
  throw new NotFoundError(problem, 'Pass the whole path of a final state to --from.');
}

async function reopenMany(call: Call, options: ReopenOptions): Promise<void> {
  await checkFrom(call, options.from);
  const skipped: string[] = [];
  const filter = { ...call.filter, state: call.filter.state ?? options.from };
  return actOnMany(
    { ...call, filter },
    {
      will: 'be reopened',
      idle: 'had already been reopened',
      idleHint: AGAIN,
      preview: (ids) => firstPlan(call, ids, options),
      summary: () => namingLines(skipped, `skipped, and left in ${filter.state}`),
      on: async (handle, key) => {
        const { applied } = await handle.reopen(key, options);
        if (!applied) skipped.push(`${call.target}/${key}`);
        return applied;
      },
    },
  );
}

/** The plan of the first entity that has one. Empty if all were already reopened. */
async function firstPlan(call: Call, ids: ReadonlySet<string>, options: ReopenOptions) {
  const handle = handleOf(call.guest, call.target);
  await handle.started;
  const refusals: ReopenError[] = [];
  for (const id of ids) {
    try {
      const { plan } = await handle.reopen(entityIn(id).key, { ...options, confirm: () => false });
      if (plan) return planLines(id, plan);
    } catch (error) {
      if (!(error instanceof ReopenError) || error.plan)
        throw explain(call, error, [counted(ids.size, 'entity matches', 'entities match')]);
      if (refusals.push(error) === MAX_REFUSED_PLANS) break;
    }
  }
  if (refusals[0]) throw refusals[0];
  return [];
}

/** Prints the plan whose risks are not accepted, and returns the error for the command line. */
function explain(
  { flags, around, printer }: Call,
  error: unknown,
  head: readonly string[],
): unknown {
  if (!(error instanceof ReopenError) || !error.plan) return error;
  const { entity, plan, message } = error;
  const lines = [...head, ...planLines(entity, plan)];
  if (flags.json) printer.say([], { id: entity, applied: false, plan });
  else around.stderr.write(lines.map((line) => `${printable(line)}\n`).join(''));
  return new UnacceptedError(message, plan);
}

function planLines(id: string, plan: ReopenPlan): readonly string[] {
  const { state, differences, invocations, due, risks } = plan;
  return [
    `The plan for ${id}:`,
    `  it continues in ${positionText(state)}`,
    ...differences.map(differenceLine),
    ...invocations.map(({ id: step, key, input }) => {
      const given = input === undefined ? 'no input' : `the input ${oneLine(input)}`;
      return `  ${step} starts at once, with ${given} and the key ${key}`;
    }),
    ...(due === null ? [] : [`  next deadline: ${dueText(due, systemClock.wallNow())}`]),
    ...risks.map(({ name, text }) => `  risk ${name}: ${text}`),
    'Actions can also spawn steps or send messages, which the plan cannot list.',
  ];
}
