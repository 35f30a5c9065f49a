/** The view of one entity or actor. Only `rerunOf` wakes an entity. */

import { ANSWERED } from '../../durable/executor/logic/ask-logic.ts';
import { REMOVED } from '../../errors/matched-texts.ts';
import { shortened } from '../../errors/short-text.ts';
import { fieldsOf } from '../../fields.ts';
import type { FollowedWork } from '../../inventory/awaited.ts';
import type { Chart } from '../../inventory/chart.ts';
import { FAILED_STATE, failureIn } from '../../inventory/failed-jobs.ts';
import { failingDelayText } from '../../inventory/failing-delays.ts';
import { isAtRest } from '../../inventory/finished-states.ts';
import { holderText } from '../../inventory/holder.ts';
import { isCancelPending, traceOf } from '../../inventory/job-trace.ts';
import { logicName } from '../../inventory/labels.ts';
import { NodeId } from '../../membership/node-id.ts';
import { callsToConfirm, keptOutputText } from '../../operations/interventions.ts';
import { NotKnownError } from '../../operations/inventory/not-known.ts';
import { isQueue } from '../../operations/inventory/totals.ts';
import { secretsOfActor } from '../../redaction/quoted-secrets.ts';
import { shown } from '../../redaction/redaction.ts';
import { type ConsoleUser, linkTo } from '../access/user.ts';
import type { FoundView, MachineTotal } from '../problems/source.ts';
import { kindOf } from '../protocol/place.ts';
import type { InstanceView, KeyView, Missing, Revealed, Status, Work } from '../protocol/views.ts';
import { firstBlocker } from './blockers.ts';
import { type Call, chartOf, entityIn, missingMachine, senderIn, totalOf } from './call.ts';
import { lettersOf } from './letters.ts';
import { keyView } from './queue-keys.ts';
import { unquotedHistory } from './quoted.ts';
import { rerunOf } from './rerun.ts';
import { rowOf } from './rows.ts';
import { isAbortable, pathOf, pathsById } from './states.ts';
import { labelOf, noteOf, recentTimeline } from './timeline.ts';
import { QUICKLY } from './world.ts';

const MAX_LETTERS = 10;

export async function instance(call: Call): Promise<InstanceView | KeyView | Missing> {
  const { world, place, user, blockers } = call;
  const total = totalOf(call, place.machine);
  if (!total) return missingMachine(call);
  if (isQueue(total)) return keyView(call);
  const { machine } = total;
  const kind = kindOf(machine);
  const isEntity = kind !== undefined;
  // An entity may have moved since the link was made.
  const node = isEntity ? null : NodeId.tryParse(place.node);
  const asked = { machine, key: place.key ?? '', ...(node && { node }) };
  const view = await world.source.show(asked).catch((error: unknown) => {
    if (!node || !(error instanceof NotKnownError)) throw error;
    throw new Error(`The node ${node} does not answer.`);
  });
  if (!view) return { isMissing: true };
  const chart = await chartOf(call, total);
  const [stored, timeline, followed, rerun] = await Promise.all([
    isEntity ? storedPartsOf(call, view) : null,
    view.history ? unquotedHistory({ ...call, place: asked }) : recentTimeline(chart, view),
    blockers.follow(`${kind}/${view.key}`, view),
    isEntity ? rerunOf(call, view) : undefined,
  ]);
  const { isFinished: _, ...row } = rowOf(call, chart, view);
  const blocker = firstBlocker(user, followed);
  const [halted, isAwaited] = await Promise.all([
    blocker?.kind ? blockers.viewOf(blocker.kind, blocker.key) : null,
    blockers.isAwaitedByParent(`${kind}/${view.key}`, view),
  ]);
  return {
    ...row,
    ...waitsOf(chart, view),
    blocker,
    ...(halted?.hasOutputs && { hasBlockerOutputs: true }),
    ...(isAwaited && { isAwaited }),
    status: statusOf(view),
    chart: total.chart,
    oldVersion: view.oldVersion ?? null,
    ...(view.hasWaitingCreation && { hasWaitingCreation: true }),
    holder: obstacleOf(call, view),
    states: view.states,
    expectedMs: exceededMs(call, total, chart, view),
    context: view.context,
    output: stored?.output,
    ...(stored?.failure && { failure: shortened(stored.failure) }),
    ...(rerun && { rerun }),
    parent: view.parent ? linkTo(user, view.parent) : null,
    work: [...followed.map((each) => workOf(user, each, view.halted)), ...plainWorkOf(view)],
    callsToConfirm: callsToConfirm(view),
    keptOutputs: (view.keptOutputs ?? []).map((kept) => ({
      id: kept.id,
      text: keptOutputText(kept),
      output: kept.output,
    })),
    isAbortable: isAbortable(chart),
    ...(isEntity && jobPartsOf(call, view)),
    letters: stored?.letters ?? [],
    hasHistory: view.history !== undefined,
    timeline,
    notes: (view.notes ?? []).map((note) => noteOf(call, note)),
  };
}

function jobPartsOf(call: Call, view: FoundView): Pick<InstanceView, 'trace' | 'isCancelPending'> {
  const trace = traceOf(view);
  if (!trace) return {};
  const cancel = trace.cancel && { ...trace.cancel, by: senderIn(call, trace.cancel.by) };
  const isPending = view.halted === null && isCancelPending(view);
  return { trace: { ...trace, cancel }, ...(isPending && { isCancelPending: true }) };
}

function pausedIn({ scene }: Call): readonly string[] {
  return (scene.limits ?? []).flatMap(({ name, paused }) => (paused ? name : []));
}

function statusOf({ status, halted, isUnreadable }: FoundView): Status {
  if (halted !== null) return isUnreadable ? 'unreadable' : 'halted';
  return status === 'done' || status === 'error' || status === 'stopped' ? status : 'active';
}

/** What the inventory's view of an entity lacks: its output and its dead letters. */
async function storedPartsOf(call: Call, view: FoundView) {
  const { handle, key } = await entityIn(call);
  const [state, letters] = await Promise.all([
    statusOf(view) === 'done' ? handle.get(key).snapshot(QUICKLY) : undefined,
    lettersOf(call, handle, { key, limit: MAX_LETTERS }),
  ]);
  const { isSecret } = call.world;
  return {
    letters,
    failure: FAILED_STATE in view.states ? failureIn(state, isSecret) : undefined,
    output: shown(fieldsOf(state).output, isSecret, secretsOfActor(state, isSecret)),
  };
}

function workOf(user: ConsoleUser, work: FollowedWork, halt: string | null): Work {
  const { id, entity, status, attempt, lastError, retryAt } = work;
  const name = logicName(work.name, id);
  const key = work.key ?? work.idempotencyKey ?? null;
  const isAbandoned = entity !== null && halt?.includes(`${entity} ${REMOVED}`);
  const own = {
    id,
    name,
    status,
    attempt,
    lastError,
    retryAt,
    idempotencyKey: key,
    ...(isAbandoned && { isAbandoned }),
  };
  if (entity === null) return { ...own, progress: work.progress };
  const link = linkTo(user, entity);
  const found = work.awaited && 'work' in work.awaited ? work.awaited : undefined;
  if (link.kind === null) {
    return { ...own, awaited: { link, state: null, halted: null, blocker: null } };
  }
  const { state = null, error: halted = null, work: further = [] } = found ?? {};
  const missing = work.awaited?.status === 'missing' && { isMissing: true as const };
  const blocker = firstBlocker(user, further);
  return { ...own, awaited: { link, state, halted, blocker, ...missing } };
}

/** Promises, callbacks and observables, of which only the name is known. */
function plainWorkOf({ invocations }: FoundView): readonly Work[] {
  const idle = { status: 'running', attempt: 0, lastError: null, retryAt: null };
  return invocations
    .filter(({ machine, work }) => machine === null && work === undefined)
    .map(({ id, name }) => ({ ...idle, id, name, idempotencyKey: null }));
}

function waitsOf(chart: Chart, view: FoundView) {
  const paths = pathsById(chart);
  const sources = [chart.states[0]?.id, ...Object.keys(view.states)];
  const targetOf = (event: string) => {
    const edges = chart.edges.filter((edge) => edge.event === event && sources.includes(edge.from));
    return [...new Set(edges.flatMap(({ to }) => to))].map((id) => pathOf(paths, id)).join(' or ');
  };
  return {
    delays: view.delays.map(({ event, due }) => {
      const label = event === ANSWERED ? 'the timeout of a request' : labelOf(chart, event);
      return { event, due, label, target: targetOf(event) };
    }),
    events: view.events.map((type) => ({ type, target: targetOf(type) })),
    deferred: view.deferred ?? [],
    overflow: view.overflow ?? {},
    childMachines: view.invocations.flatMap(({ id, machine, state }) =>
      machine === null ? [] : { id, machine, state: state ?? null },
    ),
  };
}

/** The time that an active state should take, if the instance is stuck in it. */
function exceededMs(
  { scene }: Call,
  total: MachineTotal,
  chart: Chart,
  view: FoundView,
): number | null {
  if (view.status !== 'active' || view.halted !== null) return null;
  for (const [id, since] of Object.entries(view.states)) {
    const { declaredMs = Number.POSITIVE_INFINITY, stuck = 0 } = total.states[id] ?? {};
    const isLate = stuck > 0 && scene.now - since > declaredMs;
    if (isLate && !isAtRest(chart, id, Object.keys(view.states))) return declaredMs;
  }
  return null;
}

/** The context and the output of an entity, with the values of secret fields. */
export async function reveal(call: Call): Promise<Revealed> {
  const { handle, key } = await entityIn(call);
  const { context, output } = fieldsOf(await handle.get(key).snapshot());
  return { context: shown(context, () => false), output: shown(output, () => false) };
}

/** Says why an entity or a room does not continue, if its node knows. */
function obstacleOf(call: Call, { holder, delayError, invocations }: FoundView): string | null {
  if (holder) return holderText(holder, invocations, pausedIn(call));
  return delayError === undefined ? null : failingDelayText(delayError);
}
