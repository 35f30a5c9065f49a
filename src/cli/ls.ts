/** `ls`: what exists in the cluster, in which states, since when. */
import { NotKnownError } from '../api/inventory/not-known.ts';
import { type ClusterCounts, InventoryReader } from '../api/inventory/reader.ts';
import { type MachineTotal, silentIn } from '../api/inventory/totals.ts';
import { systemClock } from '../system/clock.ts';
import type { Call, Command } from './call.ts';
import { Changing, ChangingError } from './changing.ts';
import { durationText } from './durations.ts';
import { NotFoundError, UsageError } from './failures.ts';
import { isAtLeast } from './page/findings.ts';

const LISTS: ReadonlyMap<string, (call: Call) => Promise<void>> = new Map(
  Object.entries({ actors, entities, shards, names }),
);

export const ls: Command = {
  takes: ['WHAT', 'KIND'],
  optional: 2,
  run: async (call) => {
    const list = call.target === '' ? machines : LISTS.get(call.target);
    if (list) return list(call);
    throw new UsageError(`ls takes ${[...LISTS.keys()].join(', ')} or nothing`);
  },
};

/** A row for each innermost state, which together tell the whole. */
async function machines(call: Call): Promise<void> {
  const { guest, printer } = call;
  const counts = await new InventoryReader(guest).counts(call.options);
  warnOfGaps(call, counts);
  const now = systemClock.wallNow();
  const totals = new Map(counts.machines.map((total) => [total.machine, total]));
  const rows = counts.machines.flatMap(({ machine, states }) => {
    const inner = Object.entries(states).filter(([id]) => !isOuter(id, states));
    return inner.map(([state, { count, oldest, stuck }]) => {
      return { machine, state, count, oldest, stuck };
    });
  });
  printer.list(rows, {
    machine: ({ machine }) => machine,
    // All begin with the id of the machine.
    state: ({ state }) => state.slice(state.indexOf('.') + 1),
    count: ({ count }) => count,
    oldest: ({ oldest }) => durationText(now - oldest),
    stuck: ({ machine, state }) => stuckText(totals.get(machine), state),
  });
}

export function stuckText(total: MachineTotal | undefined, state: string): string {
  const stuck = total?.states[state]?.stuck ?? 0;
  if (!total || stuck === 0) return '';
  return isAtLeast(total, state) ? `${stuck}+` : `${stuck}`;
}

/** A list without the part of a silent node or store would look whole. */
function warnOfGaps({ warn }: Call, { nodes, machines }: ClusterCounts): void {
  const silent = silentIn(nodes);
  const away = machines.filter(({ total }) => total === null);
  const stores = away.map(({ machine }) => machine);
  if (silent.length + stores.length > 0) warn(new NotKnownError('more', silent, stores));
}

function isOuter(id: string, states: MachineTotal['states']): boolean {
  return Object.keys(states).some((other) => other.startsWith(`${id}.`));
}

async function actors(call: Call): Promise<void> {
  const names = new Map(
    [...call.guest.actors.names()].map(([name, ref]) => [`${ref.nodeId} ${ref.number}`, name]),
  );
  return instances(call, 'actor', ({ key, node }) => names.get(`${node} ${key}`) ?? '');
}

async function entities(call: Call): Promise<void> {
  return instances(call, 'entity', () => '');
}

type Named = (row: { readonly key: string; readonly node: string | null }) => string;

/**
 * Page by page, so that a reader such as `head` need not wait for the last one. Fails at its end if
 * a store did not answer.
 */
async function instances(call: Call, type: 'actor' | 'entity', nameOf: Named): Promise<void> {
  const { filter, options, printer } = call;
  const reader = new InventoryReader(call.guest);
  const away: string[] = [];
  for (const { machine, kind } of kindsIn(call, await reader.running(options), type)) {
    const changing = new Changing(type, systemClock.wallNow());
    let after: string | undefined;
    do {
      const page = await reader.list({ ...filter, machine, after }, options).catch(() => null);
      if (page === null) {
        away.push(machine);
        break;
      }
      const now = systemClock.wallNow();
      const rows = changing.pick(page.rows, now);
      if (rows === null) {
        call.warn(new ChangingError(kind));
        break;
      }
      const found = rows.map(({ key, node, state, since, due, halted }) => {
        const name = nameOf({ key, node });
        return { id: `${kind}/${key}`, name, state, since, due, halted, node };
      });
      printer.list(found, {
        [type]: ({ id, name }) => (name ? `${id} ${name}` : id),
        state: ({ state }) => state,
        for: ({ since }) => durationText(now - since),
        due: ({ due }) => (due === null ? '' : `in ${durationText(Math.max(0, due - now))}`),
        node: ({ node }) => node ?? '',
        halted: ({ halted }) => halted ?? '',
      });
      after = page.next ?? undefined;
    } while (after !== undefined);
  }
  if (away.length > 0) throw new NotKnownError('more', [], away);
}

/** The machines of that type; with a second argument, only the one of that name. */
function kindsIn(call: Call, counts: ClusterCounts, type: string) {
  const { kind } = call;
  warnOfGaps(call, counts);
  const all = counts.machines.flatMap((total) => {
    const name = total.machine.slice(type.length + 1);
    const isOne = total.machine === `${type}:${name}` && !name.includes('/');
    return isOne ? [{ ...total, kind: name }] : [];
  });
  const found = all.filter((each) => kind === '' || each.kind === kind);
  if (found.length > 0 || kind === '') return found;
  const names = all.map((each) => each.kind).join(', ');
  const hint = names ? `The nodes have ${names}.` : `The nodes have no ${type} of any kind.`;
  throw new NotFoundError(`no ${type} is of the kind ${kind}`, hint);
}

async function shards(call: Call): Promise<void> {
  const counts = await new InventoryReader(call.guest).counts(call.options);
  const kinds = kindsIn(call, counts, 'entity');
  const rows = kinds.flatMap(({ kind, shards: owners }) =>
    Object.entries(owners).map(([node, count]) => ({ kind, node, shards: count })),
  );
  call.printer.list(rows, {
    kind: ({ kind }) => kind,
    node: ({ node }) => node,
    shards: (row) => row.shards,
  });
}

async function names({ guest, printer }: Call): Promise<void> {
  const named = [...guest.actors.names()].map(([name, ref]) => ({ name, actor: ref.id }));
  printer.list(named, { name: ({ name }) => name, actor: ({ actor }) => actor });
}
