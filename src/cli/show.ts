/** `show`: one node, actor or entity as a whole. */

import { inspect } from 'node:util';
import { isActorName } from '../actors/names/entry.ts';
import { entities } from '../durable/entities.ts';
import { ANSWERED } from '../durable/executor/logic/ask-logic.ts';
import type { InvocationView } from '../inventory/view.ts';
import type { NodeId } from '../membership/node-id.ts';
import { systemClock } from '../system/clock.ts';
import type { BaseCall, Call, Command } from './call.ts';
import { dueText, durationText } from './durations.ts';
import { NotFoundError, quoted } from './failures.ts';
import { readNumbered } from './inventory/ids.ts';
import { NotKnownError } from './inventory/not-known.ts';
import { type FoundView, InventoryReader } from './inventory/reader.ts';
import { isServed, kindOfMachine } from './kind-names.ts';
import { lookForNode } from './nodes.ts';
import { unservedErrors } from './selection.ts';

const CONTEXT_WIDTH = 80;
/** Enough to distinguish a few dead letters from many. */
const MAX_LETTERS = 20;

type Names = Readonly<Record<string, string>>;

export const show: Command = {
  takes: ['KEY|NODE'],
  run: async (call) => {
    const { guest, target, options } = call;
    const node = lookForNode(guest, target);
    if (node) return showNode(call, node);
    const reader = new InventoryReader(guest);
    const found = await findViews(call, reader).catch((error: unknown) => {
      throw error instanceof NotKnownError ? new NotKnownError(target, error.nodes) : error;
    });
    const { machines } = await reader.running(options);
    if (found.length === 0) {
      const [, kind] = /^([^/]+)\//.exec(target) ?? [];
      const [unserved] =
        kind && !isServed(machines, kind) ? await unservedErrors(reader, kind, options) : [];
      throw unserved ?? notFound(target);
    }
    for (const view of found) {
      const total = machines.find(({ machine }) => machine === view.machine);
      const chart = total && (await reader.chart(total, options));
      print(call, view, chart?.names ?? {}, await lettersTo(call, view));
    }
  },
  fromStore: async (call) => {
    const [, kind = '', key = ''] = /^([^/]+)\/(.+)$/s.exec(call.target) ?? [];
    const [view] = await call.reader.find(key, { machines: [`entity:${kind}`] });
    if (view === undefined) throw notFound(call.target);
    print(call, view, {}, (await call.session.deadLetters(kind, MAX_LETTERS, { key })).length);
  },
};

function notFound(target: string): NotFoundError {
  const hint = 'Run `chartmesh ls entities` or `chartmesh ls actors` for what there is.';
  return new NotFoundError(`there is no ${target} with states`, hint);
}

/** 0 from nodes of earlier releases, whose stores keep none. */
async function lettersTo({ guest, options }: Call, { machine, key }: FoundView): Promise<number> {
  const kind = kindOfMachine(machine);
  if (kind === undefined) return 0;
  const handle = entities(guest, { name: kind });
  await handle.started;
  const page = handle.deadLetters({ key, limit: MAX_LETTERS }, options);
  return page.then(
    ({ length }) => length,
    () => 0,
  );
}

function print({ target, printer }: BaseCall, view: FoundView, names: Names, deadLetters: number) {
  const lines = linesOf(target, view, names);
  if (deadLetters === 0) return printer.say(lines, view);
  const count = `${deadLetters}${deadLetters === MAX_LETTERS ? ' or more' : ''}`;
  const letters = `dead letters: ${count}; see them with: chartmesh ls dead-letters ${quoted(target)}`;
  printer.say([...lines, letters], { ...view, deadLetters });
}

/** Several nodes may have an actor with that number. `only`: the node to ask, if it is known. */
export async function findViews(
  { guest, target, options }: Call,
  reader: InventoryReader,
  only?: NodeId,
): Promise<readonly FoundView[]> {
  const named = isActorName(target) ? guest.actors.whereis(target) : undefined;
  if (named) {
    const views = await reader.find(String(named.number), { ...options, node: named.nodeId });
    return views.filter(({ machine }) => machine.startsWith('actor:'));
  }
  const numbered = readNumbered(target);
  const node = numbered?.at && lookForNode(guest, numbered.at);
  if (node) {
    const machines = [`actor:${numbered.kind}`];
    const views = await reader.find(numbered.number, { ...options, machines, node });
    // Otherwise the whole may be the key of an entity.
    if (views.length > 0) return views;
  }
  const slash = target.indexOf('/');
  if (slash < 1) return [];
  const kind = target.slice(0, slash);
  const machines = [`entity:${kind}`, `actor:${kind}`];
  return reader.find(target.slice(slash + 1), { ...options, machines, node: only });
}

/** `readable`: names for XState's own events. */
function linesOf(id: string, view: FoundView, readable: Names): readonly string[] {
  const now = systemClock.wallNow();
  const { state, since, node, halted, delays, invocations, events, context, steps, hasAllSteps } =
    view;
  const known: Names = { ...readable, [ANSWERED]: 'the timeout of a request' };
  const nameOf = (event: string) => (known[event] ?? event) || 'unknown';
  const lines = [`${id}  ${state} for ${durationText(now - since)}${node ? `, on ${node}` : ''}`];
  if (halted !== null) lines.push(`${view.isUnreadable ? 'unreadable' : 'halted'}: ${halted}`);
  if (view.oldVersion !== undefined) lines.push(`stored with the old version ${view.oldVersion}`);
  const planned = halted === null ? 'planned' : 'planned, but held up';
  for (const { event, due } of delays) {
    lines.push(`${planned}: ${nameOf(event)}, ${dueText(due, now)}`);
  }
  for (const { event, at } of view.deferred ?? []) {
    lines.push(`deferred: ${event}, for ${durationText(now - at)}`);
  }
  const names = invocations.map(({ name }) => name).join(', ');
  if (names) lines.push(`${halted === null ? 'runs' : 'runs after a retry'}: ${names}`);
  const work = halted === null ? invocations.flatMap((each) => each.work ?? []) : [];
  lines.push(...work.flatMap((each) => [workLine(each, now), ...progressLines(each)]));
  // A halted entity refuses all events.
  if (events.length > 0 && halted === null) lines.push(`waits for: ${events.join(', ')}`);
  if (context !== undefined) {
    const text = inspect(context, { depth: null, breakLength: CONTEXT_WIDTH });
    lines.push(...`context: ${text}`.split('\n'));
  }
  if (!hasAllSteps) lines.push('earlier transitions are not known');
  for (const step of steps) {
    lines.push(`${durationText(now - step.at)} ago: ${nameOf(step.event)} -> ${step.state}`);
  }
  return lines;
}

function workLine(
  { name, status, entity, attempt, lastError, retryAt }: InvocationView,
  now: number,
): string {
  if (entity !== null) return `${name}: waits for the answer of ${entity}`;
  const next = retryAt === null ? 'waits for a permit' : dueText(retryAt, now);
  const progress = status === 'running' ? `${attempt} runs` : `${attempt + 1} ${next}`;
  return `${name}: attempt ${progress}${lastError === null ? '' : `; last error: ${lastError}`}`;
}

function progressLines({ name, progress }: InvocationView): readonly string[] {
  if (progress === undefined) return [];
  const text = inspect(progress, { depth: null, breakLength: CONTEXT_WIDTH });
  return `${name}: progress ${text}`.split('\n');
}

async function showNode({ guest, options, printer }: Call, id: NodeId): Promise<void> {
  const { nodes } = await new InventoryReader(guest).running(options);
  // A connected node reports its numbers itself.
  const { status = 'disconnected', uptimeMs = 0, processCount = 0 } = guest.getNode(id) ?? {};
  const { machines = null, problem } = nodes.find(({ node }) => node === id) ?? {};
  const vitals = ` for ${durationText(uptimeMs)}, ${processCount} actors`;
  const lines = [`${id}  ${status}${status === 'connected' ? vitals : ''}`];
  if (problem !== undefined) lines.push(`no answer: ${problem}`);
  for (const { machine, running, states } of machines ?? []) {
    const parts = Object.entries(states).map(([state, { count }]) => `${count} ${state}`);
    if (running > 0) lines.push(`${machine}: ${parts.join(', ')}`);
  }
  printer.say(lines, { id, status, uptimeMs, processCount, machines, problem });
}
