/** Adds what only an entity's record has to the rows of a table: attempts, progress and errors. */
import { shortened } from '../../errors/short-text.ts';
import type { Chart } from '../../inventory/chart.ts';
import { failureIn } from '../../inventory/failed-jobs.ts';
import { kindOf } from '../protocol/place.ts';
import type { Row } from '../protocol/views.ts';
import type { Call } from './call.ts';
import { QUICKLY } from './world.ts';

/** Never rejects. */
export function withDetails(call: Call, chart: Chart, rows: readonly Row[]): Promise<Row[]> {
  const kind = kindOf(call.place.machine) ?? '';
  const detailed = rows.map(async (row) => {
    if (chart.id === 'sequence' && row.state === 'failed')
      return { ...row, failure: row.failure ?? (await failureOf(call, kind, row)) };
    return row.isFinished || row.halted !== null ? row : withStep(call, kind, row);
  });
  return Promise.all(detailed);
}

/** Adds one step to the row. Among parallel steps, a failed step takes precedence. */
async function withStep({ blockers }: Call, kind: string, row: Row): Promise<Row> {
  const view = await blockers.viewOf(kind, row.key);
  // The cached view may be that of an earlier state.
  if (view?.state !== row.state) return row;
  const steps = view.invocations.flatMap(({ work = [] }) => work).filter(({ entity }) => !entity);
  const step =
    steps.find(({ lastError }) => lastError !== null) ??
    steps.find(({ status }) => status === 'running');
  if (!step) return row;
  const { attempt, lastError, progress } = step;
  const text = typeof progress === 'string' ? progress : JSON.stringify(progress);
  return { ...row, step: { attempt, lastError, progress: text ? shortened(text) : null } };
}

async function failureOf({ world }: Call, kind: string, { key, since }: Row): Promise<string> {
  const id = `${since} ${kind}/${key}`;
  const known = world.runErrors.get(id);
  if (known !== undefined) return known;
  try {
    const snapshot = await (await world.handleOf(kind)).get(key).snapshot(QUICKLY);
    const text = shortened(failureIn(snapshot, world.isSecret) ?? '');
    world.runErrors.set(id, text);
    return text;
  } catch {
    return 'Its error cannot be read now';
  }
}
