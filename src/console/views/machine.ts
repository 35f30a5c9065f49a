/** The view of a kind or another machine. */

import { DEBOUNCED_SUFFIX } from '../../durable/record/debounced-parent.ts';
import type { Chart } from '../../inventory/chart.ts';
import { MAX_ROWS } from '../../inventory/instances.ts';
import { isQueue, versionGroupsOf } from '../../operations/inventory/totals.ts';
import { failureOf } from '../access/failure.ts';
import { machineFindingsOf } from '../problems/findings.ts';
import { kindOf, type Place, queryOf } from '../protocol/place.ts';
import type { MachineView, Missing, RowPage } from '../protocol/views.ts';
import { type Call, chartOf, missingMachine, totalOf } from './call.ts';
import { failedJobsOf } from './failed-jobs.ts';
import { silentNodes } from './gaps.ts';
import { matchesOf } from './matches.ts';
import { atMostOnceCauses, obstaclesIn, withObstacles } from './obstacles.ts';
import { backlogsOf, withKeyFacts } from './queue-keys.ts';
import { withDetails } from './row-details.ts';
import { listRows, needsScan, withBlockers, withLatestRunsFirst } from './rows.ts';
import { isAbortable, summaryOf } from './states.ts';

const LISTED = 25;
/** How many further pages are read to fill a table that is filtered by a rare cause. */
const MAX_SEARCHED = 5;

export async function machine(call: Call): Promise<MachineView | Missing> {
  const { world, scene, place } = call;
  const total = totalOf(call, place.machine);
  if (!total) return missingMachine(call);
  world.stored.noteOpen(total.machine);
  const chart = await chartOf(call, total);
  const obstacles = obstaclesIn(call);
  const failed = failedJobsOf(call, total);
  const atMostOnce = atMostOnceCauses(call, [total]);
  const mayFinish = chart.states.some(({ type }) => type === 'final');
  const lastHour = total.queue && mayFinish && world.lastHour(kindOf(total.machine) ?? '');
  const backlogs = isQueue(total) && queryOf(place).size === 1 && backlogsOf(call);
  const page = await pageOf(call, chart).then(
    async (found) => {
      const rows = await withBlockers(call, found.rows);
      if (isQueue(total)) return { ...found, rows: await withKeyFacts(call, rows) };
      return { ...found, rows: total.queue ? await withDetails(call, chart, rows) : rows };
    },
    (error: unknown) => ({ failure: failureOf(error, world.hide).error.message }),
  );
  const summary = withObstacles(summaryOf(total, chart), await obstacles, chart);
  const state = summary.states.find(({ id, isFinal }) => id === place.state && !isFinal);
  return {
    ...summary,
    chart: total.chart,
    nodes: total.nodes.length,
    oldVersions: total.trouble?.oldVersions ?? null,
    ...(totalOf(call, total.machine + DEBOUNCED_SUFFIX) && { hasDebouncedKeys: true }),
    listsHalted: 'rows' in page && listsHalted(place, page),
    versions: versionsOf(call),
    matches: 'rows' in page ? await matchesOf(call, total, chart, page) : null,
    // Any node of a kind lists its whole store, but each node lists only its own actors.
    failures: kindOf(total.machine) === undefined ? silentNodes(scene) : [],
    isAbortable: isAbortable(chart),
    edges: total.edges,
    fields: total.fields ?? [],
    sorts: (total.sorts ?? []).filter(({ name }) => !world.isSecret(name)),
    problems: [...(await failed), ...machineFindingsOf(total, scene, await atMostOnce)],
    insight: (state && world.insights.of(total.machine, state.id, scene.counts)) ?? null,
    ...(total.schedules && {
      schedule: { patterns: Object.keys(total.schedules), status: total.trouble?.schedule ?? null },
    }),
    ...(lastHour && { lastHour: await lastHour }),
    ...(backlogs && { backlogs: await backlogs }),
    page,
  };
}

/** An unreadable entity is stored as active until a node has tried to load it. */
function listsHalted({ status }: Place, { rows, next }: RowPage): boolean {
  if (status) return status === 'halted' && (rows.length > 0 || next !== null);
  return rows.some(({ halted, isUnreadable }) => halted !== null && !isUnreadable);
}

function versionsOf(call: Call): MachineView['versions'] {
  return versionGroupsOf(totalOf(call, call.place.machine) ?? {}).map((group) => ({
    ...group,
    nodes: group.nodes.map((node) => call.scene.names.get(node) ?? node),
  }));
}

/** The store cannot filter by cause, so a page may have no match although later ones do. */
async function pageOf(call: Call, chart: Chart): Promise<RowPage> {
  const place = withLatestRunsFirst(call, chart);
  const first = () => listRows(call, chart, place, LISTED);
  // What a scan finds depends on the right to reveal, so users with and without it share no result.
  const mayReveal = call.user.may.includes('reveal');
  const filter = `${totalOf(call, place.machine)?.version} ${mayReveal} ${queryOf(place)}`;
  if (needsScan(call, place)) return call.world.scanned(filter, first);
  let page = await (place.outdated ? call.world.scanned(filter, first) : first());
  for (let read = 0; place.cause && read < MAX_SEARCHED; read += 1) {
    const [after, room] = [page.next, LISTED - page.rows.length];
    if (after === null || room <= 0) break;
    let more = await listRows(call, chart, { ...place, after }, MAX_ROWS);
    // A cursor exists only for the end of a page, so surplus matches need a shorter page.
    if (more.rows.length > room) more = await listRows(call, chart, { ...place, after }, room);
    page = { ...more, rows: [...page.rows, ...more.rows] };
  }
  return page;
}
