/** `show`: prints the details of one node, actor or entity. */

import type { AskOptions } from '../../actors/association/association.ts';
import { isActorName } from '../../actors/names/entry.ts';
import { entities } from '../../durable/entities.ts';
import { checkKey } from '../../durable/entity/kind/checked-strings.ts';
import { QUEUE_SUFFIX } from '../../durable/keyed/item.ts';
import { limits } from '../../durable/limits.ts';
import { storedHistory } from '../../durable/query/history.ts';
import { blockersIn, followAwaited, type ReadEntity } from '../../inventory/awaited.ts';
import { traceOf } from '../../inventory/job-trace.ts';
import { KEYED } from '../../inventory/machine-id.ts';
import type { NodeId } from '../../membership/node-id.ts';
import { readNumbered } from '../../operations/inventory/ids.ts';
import { NotKnownError } from '../../operations/inventory/not-known.ts';
import {
  type ClusterCounts,
  type FoundView,
  InventoryReader,
} from '../../operations/inventory/reader.ts';
import { type KeySource, readKey } from '../../operations/queues/keys.ts';
import { elapsedText } from '../../support/durations.ts';
import { quoted } from '../../support/shell.ts';
import { systemClock } from '../../system/clock.ts';
import type { BaseCall, Call, Command } from '../call/call.ts';
import { isServed, kindOfMachine } from '../call/kind-names.ts';
import { lookForNode } from '../call/nodes.ts';
import { findQueueAmongOthers, findStoredQueue } from '../call/queue-target.ts';
import type { Reader } from '../call/reader.ts';
import { unservedErrors } from '../selection/selection.ts';
import { NotFoundError } from '../terminal/failures.ts';
import { keyLines } from './items.ts';
import { waitingError, waitingErrorOf } from './not-shown.ts';
import { type Shown, viewLines } from './view-lines.ts';

/** Enough to distinguish a few dead letters from many. */
const MAX_LETTERS = 20;

const MAY_WAIT =
  ' No node serves entities of this kind, so the job may be waiting for a worker. Pass --store to see whether it is.';

const MISSING_ROOM =
  'Check the spelling. A room or a keyed actor may also have ended, or have been lost in a crash of its node. `chartmesh ls actors` lists what exists, and `chartmesh doctor` shows the last room that ended with an error.';

type Found = Omit<Shown, 'id' | 'now'>;

export const show: Command = {
  takes: ['KEY|NODE'],
  run: async (call) => {
    const { guest, target, options } = call;
    const node = lookForNode(guest, target);
    if (node) return showNode(call, node);
    const queue = target.includes('/') ? await findQueueAmongOthers(call, target) : undefined;
    if (queue?.key) {
      const page = { key: queue.key, limit: MAX_LETTERS };
      const { length } = await queue.source.calls.deadLetters(page, options);
      return showKey(call, queue.source, queue.key, length);
    }
    const reader = new InventoryReader(guest);
    const found = await findViews(call, reader).catch((error: unknown) => {
      throw error instanceof NotKnownError ? new NotKnownError(target, error.nodes) : error;
    });
    const { machines } = await reader.running(options);
    if (found.length === 0) throw await whyNotShown(call, reader, machines);
    for (const view of found) {
      const total = machines.find(({ machine }) => machine === view.machine);
      const chart = total && (await reader.chart(total, options));
      const work = await followAwaited(target, view, entityReader(reader, machines, options));
      const hasHistory = view.history !== undefined;
      const letters = await lettersTo(call, view);
      const pausedLimits = view.holder?.type === 'permit' ? await pausedIn(call) : [];
      print(call, { view, work, chart, hasHistory, pausedLimits, isFromStore: false }, letters);
    }
  },
  fromStore: async (call) => {
    const { target, reader, session, options } = call;
    const [, kind = '', key = ''] = /^([^/]+)\/(.+)$/s.exec(target) ?? [];
    const [view] = await reader.find(key, { machines: [`entity:${kind}`] });
    const queue = !view || kind.endsWith(QUEUE_SUFFIX) ? await findStoredQueue(call) : undefined;
    if (queue?.key) {
      const { length } = await session.deadLetters(queue.source.kind, MAX_LETTERS, { key });
      return showKey(call, queue.source, key, length);
    }
    if (view === undefined) {
      const waiting = waitingError(session, { kind, key, hasWorker: false });
      throw (await waiting.catch(() => undefined)) ?? notFound(target);
    }
    const { machines } = await reader.running();
    const work = await followAwaited(target, view, entityReader(reader, machines, options));
    // An entry that cannot be decoded still counts as a history. The command `history` reports its
    // error.
    const hasHistory = await storedHistory(session, kind, key, { limit: 1 }).then(
      ({ length }) => length > 0,
      () => true,
    );
    const letters = await session.deadLetters(kind, MAX_LETTERS, { key });
    print(call, { view, work, chart: undefined, hasHistory, isFromStore: true }, letters.length);
  },
};

async function showKey(call: BaseCall, source: KeySource, key: string, deadLetters: number) {
  const [row, target] = [await readKey(source, key), `${source.kind}/${key}`];
  if (row.state === null && row.count + deadLetters === 0) {
    const hint = 'Check the spelling. A key is deleted after an hour without items.';
    throw new NotFoundError(`${target} was not found`, hint);
  }
  printWithLetters({ ...call, target }, await keyLines(source, row), row, deadLetters);
}

async function whyNotShown(call: Call, reader: Reader, machines: ClusterCounts['machines']) {
  const { target, options } = call;
  const [, kind, key = ''] = /^([^/]+)\/(.*)$/s.exec(target) ?? [];
  if (!kind) return notFound(target);
  const hasWorker = isServed(machines, kind);
  if (!hasWorker && machines.some(({ machine }) => machine === KEYED + kind))
    return new NotFoundError(`${target} is not running`, MISSING_ROOM);
  const [unserved] = hasWorker ? [] : await unservedErrors(reader, kind, options);
  if (unserved) return unserved;
  // The store only improves the explanation, so its failure must not change the exit code.
  const waiting = await waitingErrorOf(call, { kind, key, hasWorker }).catch(() => null);
  if (waiting) return waiting;
  const isUnread = waiting === null || !call.entityStore;
  return notFound(target, isUnread && !hasWorker ? MAY_WAIT : '');
}

function notFound(target: string, more = ''): NotFoundError {
  const hint =
    'Check the spelling. An entity may have been deleted, by `forget` or `forgetAfterMs`, and an actor or a room may have ended. ' +
    '`chartmesh ls entities` and `chartmesh ls actors` list what exists. For a service, use `chartmesh ls services`.';
  return new NotFoundError(`${target} was not found`, hint + more);
}

/**
 * The names of the paused limits. If the request fails, the list is empty, and `show` names the
 * awaited limit without mentioning a pause.
 */
async function pausedIn({ guest, options }: Call): Promise<readonly string[]> {
  const all = await limits(guest)
    .list(options)
    .catch(() => []);
  return all.flatMap(({ name, paused }) => (paused ? name : []));
}

/** Counts the dead letters of an entity, up to `MAX_LETTERS`. */
async function lettersTo(
  { guest, options, warn }: Call,
  { machine, key }: FoundView,
): Promise<number> {
  const kind = kindOfMachine(machine);
  if (kind === undefined) return 0;
  const handle = entities(guest, { name: kind });
  await handle.started;
  const page = handle.deadLetters({ key, limit: MAX_LETTERS }, options);
  return page.then(
    ({ length }) => length,
    () => {
      warn(new NotKnownError(null, [], [machine]));
      return 0;
    },
  );
}

function print(call: BaseCall, found: Found, deadLetters: number) {
  const { view, work } = found;
  const lines = viewLines({ ...found, id: call.target, now: systemClock.wallNow() });
  const isAwaiting = work.some(({ awaited }) => awaited !== undefined);
  const trace = kindOfMachine(view.machine ?? '') && traceOf(view);
  const facts = {
    ...view,
    ...(trace && { trace }),
    ...(isAwaiting && { work, blockers: blockersIn(work) }),
  };
  printWithLetters(call, lines, facts, deadLetters);
}

function printWithLetters(
  { target, printer }: BaseCall,
  lines: readonly string[],
  facts: object,
  deadLetters: number,
) {
  if (deadLetters === 0) return printer.say(lines, facts);
  const count = `${deadLetters}${deadLetters === MAX_LETTERS ? ' or more' : ''}`;
  const letters = `dead letters: ${count}; see them with: chartmesh ls dead-letters ${quoted(target)}`;
  printer.say([...lines, letters], { ...facts, deadLetters });
}

/** Reads the entities that the shown one waits for. */
export function entityReader(
  reader: Reader,
  machines: ClusterCounts['machines'],
  options: AskOptions,
): ReadEntity {
  return async (kind, key) => {
    const [view] = await reader.find(key, { ...options, machines: [`entity:${kind}`] });
    return view ?? (isServed(machines, kind) ? 'missing' : 'unserved');
  };
}

/**
 * Finds the instances that the target names. There may be several, because actors on different
 * nodes can have the same number. `only` is the node to ask, if it is known.
 */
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
    // If no actor matches, `NUMBER@NODE` may instead be the key of an entity.
    if (views.length > 0) return views;
  }
  const slash = target.indexOf('/');
  if (slash < 1) return [];
  const kind = target.slice(0, slash);
  const key = target.slice(slash + 1);
  const machines = [`entity:${kind}`, `actor:${kind}`, `keyed:${kind}`];
  return reader.find(key, { ...options, machines, node: only }).catch((error: unknown) => {
    // The nodes refuse to look up an invalid key of an entity, so trying again would not help.
    if (error instanceof NotKnownError) checkKey(key);
    throw error;
  });
}

async function showNode({ guest, options, printer }: Call, id: NodeId): Promise<void> {
  const { nodes } = await new InventoryReader(guest).running(options);
  // The uptime and the actor count are known only for a connected node, which reports them itself.
  const { status = 'disconnected', uptimeMs = 0, processCount = 0 } = guest.getNode(id) ?? {};
  const { machines = null, problem } = nodes.find(({ node }) => node === id) ?? {};
  const vitals = `  up for ${elapsedText(uptimeMs)}, ${processCount} actors`;
  const lines = [`${id}  ${status}${status === 'connected' ? vitals : ''}`];
  if (problem !== undefined) lines.push(`no answer: ${problem}`);
  for (const { machine, running, states } of machines ?? []) {
    const parts = Object.entries(states).map(([state, { count }]) => `${count} ${state}`);
    if (running > 0) lines.push(`${machine}: ${parts.join(', ')}`);
  }
  printer.say(lines, { id, status, uptimeMs, processCount, machines, problem });
}
