/** Finds instances by a key or its beginning, by an id such as `orders/o-17`, or by an index. */

import { keyFault } from '../../durable/store/storable.ts';
import { isCalled, readNumbered } from '../../operations/inventory/ids.ts';
import { failureOf } from '../access/failure.ts';
import type { FoundView, MachineTotal } from '../problems/source.ts';
import { kindOf } from '../protocol/place.ts';
import type { SearchView } from '../protocol/views.ts';
import { type Call, chartOf, PATIENTLY, totalOf } from './call.ts';
import { silentNodes, uncountedKinds, unlessSlow } from './gaps.ts';
import { listRows, rowOf, withBlockers } from './rows.ts';

type Groups = SearchView['groups'];

const LISTED = 10;

export async function search(call: Call): Promise<SearchView> {
  const text = call.place.q?.trim() ?? '';
  if (text === '') return { groups: [], failures: [] };
  const searches = call.scene.counts.machines.flatMap((total) =>
    (total.fields ?? []).map((field) =>
      unlessSlow(call, total.machine, byField(call, total, field, text)),
    ),
  );
  const prefixed = call.scene.counts.machines.map((total) =>
    unlessSlow(call, total.machine, byPrefix(call, total, text)),
  );
  const results = await Promise.allSettled([byKey(call, text), ...searches, ...prefixed]);
  const failures = results.flatMap((each) =>
    each.status === 'rejected' ? failureOf(each.reason, call.world.hide).error.message : [],
  );
  return {
    groups: results.flatMap((each) => (each.status === 'fulfilled' ? each.value : [])),
    failures: [
      ...new Set([...failures, ...silentNodes(call.scene), ...uncountedKinds(call.scene)]),
    ],
  };
}

async function byField(call: Call, total: MachineTotal, field: string, value: string) {
  const { machine } = total;
  const [chart, page] = await Promise.all([
    chartOf(call, total),
    call.world.source.where(machine, field, value, PATIENTLY),
  ]);
  const listed = page.rows.slice(0, LISTED).map((row) => rowOf(call, chart, row));
  const hasMore = page.rows.length > LISTED || page.next !== null;
  const rows = await withBlockers(call, listed);
  return rows.length > 0 ? [{ machine, field, rows, hasMore }] : [];
}

async function byPrefix(call: Call, total: MachineTotal, text: string): Promise<Groups> {
  const { machine } = total;
  const kind = kindOf(machine);
  if (kind === undefined) return [];
  // `orders/o-1` may be the beginning of an id, or of a key that has a slash.
  const prefixes = text.startsWith(`${kind}/`) ? [text.slice(kind.length + 1), text] : [text];
  const groups = prefixes
    .filter((prefix) => keyFault(prefix) === null)
    .map(async (prefix) => {
      const page = await listRows(
        call,
        await chartOf(call, total),
        { machine, prefix },
        LISTED + 2,
      );
      const longer = page.rows.filter(({ key }) => key !== prefix);
      const rows = await withBlockers(call, longer.slice(0, LISTED));
      const hasMore = longer.length > LISTED;
      return rows.length > 0 ? [{ machine, field: null, prefix, rows, hasMore }] : [];
    });
  return (await Promise.all(groups)).flat();
}

async function byKey(call: Call, text: string): Promise<Groups> {
  const views = await findViews(call, text);
  const groups = [...new Set(views.map(({ machine }) => machine))].map(async (machine) => {
    // The scene has only the machines that the user may see.
    const total = totalOf(call, machine);
    if (!total) return [];
    const chart = await chartOf(call, total);
    const own = views.filter((view) => view.machine === machine);
    const rows = own.map((view) => rowOf(call, chart, view));
    return [{ machine, field: null, rows: await withBlockers(call, rows), hasMore: false }];
  });
  return (await Promise.all(groups)).flat();
}

async function findViews({ world: { source } }: Call, text: string) {
  const searches: Promise<readonly FoundView[]>[] = [source.find(text)];
  // `cart 16`, as in lists, or `cart/16@web`, as in commands.
  const actor = readNumbered(text.replace(/ (?=\d+(?:@|$))/, '/'));
  if (actor) {
    const found = source.find(actor.number, { machines: [`actor:${actor.kind}`] });
    const isWanted = ({ node }: FoundView) => !actor.at || isCalled(node ?? '', actor.at);
    searches.push(found.then((views) => views.filter(isWanted)));
  }
  const [, kind, key] = /^([^/]+)\/(.+)$/s.exec(text) ?? [];
  if (key !== undefined) {
    const types = actor ? ['entity', 'keyed'] : ['entity', 'keyed', 'actor', 'node'];
    searches.push(source.find(key, { machines: types.map((type) => `${type}:${kind}`) }));
  }
  const results = await Promise.allSettled(searches);
  const views = results.flatMap((each) => (each.status === 'fulfilled' ? each.value : []));
  // Rejects if a node that has not answered may have the only instance.
  return views.length > 0 ? views : (await Promise.all(searches)).flat();
}
