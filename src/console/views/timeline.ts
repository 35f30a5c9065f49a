/** The transitions of an instance: from its stored history, or from the memory of its node. */
import type { HistoryEntry } from '../../durable/record/transition-entry.ts';
import { fieldsOf } from '../../fields.ts';
import type { Chart } from '../../inventory/chart.ts';
import { pathOfEntry } from '../../inventory/history.ts';
import { formerEventLabel } from '../../inventory/labels.ts';
import { positionText } from '../../inventory/machine-record.ts';
import { guardsOf } from '../../inventory/path-words.ts';
import { idsAt, idsByPath } from '../../inventory/state-values.ts';
import type { NoteView, PastTransition } from '../../inventory/view.ts';
import { shown } from '../../redaction/redaction.ts';
import { INIT_EVENT } from '../../xstate/logic.ts';
import type { FoundView } from '../problems/source.ts';
import type { Note, Timeline, Transition } from '../protocol/views.ts';
import { type Call, chartOf, entityIn, senderIn, totalOf } from './call.ts';

/**
 * How many transitions each poll returns (`LATEST`), and how many each page of earlier ones has
 * (`EARLIER`).
 */
const LATEST = 50;
const EARLIER = 100;

/** The stored transitions before the one whose `seq` is `after`, or else the latest ones. */
export async function history(call: Call): Promise<Timeline> {
  const { handle, total, key } = await entityIn(call);
  const after = call.place.after === undefined ? undefined : Number(call.place.after);
  const limit = after === undefined ? LATEST : EARLIER;
  const [chart, entries] = await Promise.all([
    chartOf(call, total),
    handle.get(key).history({ after, limit, descending: true, notes: true }),
  ]);
  const transitions = entries.toReversed().map((entry) => storedTransition(call, chart, entry));
  // Earlier entries may have expired. The next page then is empty, and ends the timeline.
  return { transitions, hasEarlier: (transitions[0]?.seq ?? 1) > 1 };
}

function storedTransition(call: Call, chart: Chart, entry: HistoryEntry): Transition {
  const { seq, at, by, event, to, emitted, omitted, notes = [] } = entry;
  const { edges, hasGap } = pathOfEntry(chart, entry, totalOf(call, call.place.machine)?.version);
  const past = { at: at.getTime(), event: event.type, state: positionText(to), edges };
  // Leave three of the event's fields out of the displayed data. The label of the transition
  // already shows what `type` and `actorId` say. `replyTo` names the entity that sent the ask, and
  // this user of the console may not be allowed to see that entity's kind.
  const { type: _, actorId: _id, replyTo: _to, ...fields } = fieldsOf(event);
  const parts = Object.entries({ ...fields, ...(emitted.length > 0 && { emitted }) });
  const data = Object.fromEntries(parts.filter(([, value]) => value !== undefined));
  return {
    ...transitionOf(chart, past, seq, idsAt(chart, to)),
    by: senderIn(call, by),
    ...(Object.keys(data).length > 0 && { data: shown(unwrapped(data), call.world.isSecret) }),
    ...(hasGap && { hasGap }),
    omitted,
    notes: notes.map((note) => noteOf(call, { ...note, at: note.at.getTime() })),
  };
}

/**
 * If the data consists only of an `input` or `output` object, returns that object, which is easier
 * to read.
 */
function unwrapped(data: Readonly<Record<string, unknown>>): unknown {
  const inner = Object.keys(data).length === 1 ? (data.input ?? data.output) : undefined;
  return typeof inner === 'object' && inner !== null && !Array.isArray(inner) ? inner : data;
}

export function noteOf(call: Call, note: NoteView): Note {
  const { type, at, by, step, error } = note;
  const text = typeof error === 'string' ? call.world.hide(error) : null;
  return { type, at, by: senderIn(call, by), step: step ?? null, error: text };
}

/** The last transitions that a node keeps in memory. They have no data. */
export function recentTimeline(chart: Chart, { steps, hasAllSteps }: FoundView): Timeline {
  const ids = [...idsByPath(chart)];
  const transitions = steps.map((step, index) => {
    const leaves = step.state.split(', ');
    const active = ids.filter(([path]) => leaves.some((leaf) => `${leaf}.`.startsWith(`${path}.`)));
    const activeIds = active.map(([, id]) => id);
    return transitionOf(chart, step, index + 1, activeIds);
  });
  return { transitions, hasEarlier: !hasAllSteps };
}

function transitionOf(
  chart: Chart,
  { at, event, state, edges }: PastTransition,
  seq: number,
  active: readonly string[],
): Transition {
  const label = labelOf(chart, event) || (edges.length > 0 ? 'at once' : 'restored');
  const guards = guardsOf(chart, edges);
  const isFailure = event.startsWith('xstate.error.');
  return { seq, at, label, isFailure, by: null, state, active, edges, guards, notes: [] };
}

/**
 * The label of an event. `Chart.names` covers XState's internal events only if they have a
 * transition, so the others are labelled here.
 */
export function labelOf({ names }: Chart, event: string): string {
  if (event === INIT_EVENT) return 'created';
  if (event === 'chartmesh.repair') return 'repaired';
  if (event === 'chartmesh.reopen') return 'reopened';
  if (Object.hasOwn(names, event) && !names[event]?.startsWith('xstate.'))
    return names[event] ?? '';
  const [, outcome, id] = /^xstate\.(done|error)\.actor\.(.+)$/s.exec(event) ?? [];
  if (id === undefined) return formerEventLabel(event);
  return `${id} ${outcome === 'done' ? 'done' : 'failed'}`;
}
