/** Groups the failed jobs of a kind by cause. Only their records have the errors. */
import { DEBOUNCED_SUFFIX } from '../../durable/record/debounced-parent.ts';
import { shortened } from '../../errors/short-text.ts';
import { type Cause, causesOf } from '../../inventory/causes.ts';
import { FAILED_STATE, failureIn } from '../../inventory/failed-jobs.ts';
import { ownFindingsOf } from '../../operations/diagnosis/machine-findings.ts';
import { listIndexed } from '../../operations/selection.ts';
import { brokenIn, failedByCause } from '../problems/broken.ts';
import type { MachineTotal } from '../problems/source.ts';
import { kindOf } from '../protocol/place.ts';
import type { Problem } from '../protocol/views.ts';
import { type Call, PATIENTLY, totalOf } from './call.ts';

/** The most failed jobs whose records are read. */
const MAX_GROUPED = 1_000;
/**
 * The result is cached this long for each job that was read, which limits an open page to 100
 * records a second.
 */
const KEEP_MS_PER_JOB = 10;
const MIN_KEEP_MS = 2_000;

/** Never rejects. Jobs whose errors are not known yet appear as one problem without a cause. */
export async function failedJobsOf(call: Call, total: MachineTotal): Promise<readonly Problem[]> {
  const { world, scene } = call;
  const [kind, failed] = [kindOf(total.machine), total.states[FAILED_STATE]];
  // The failed jobs of a debounced kind stay after a repair, so report its stale keys instead.
  if (totalOf(call, total.machine + DEBOUNCED_SUFFIX)) return staleKeysOf(total, scene);
  if (kind === undefined || total.total === null || !failed?.count) return [];
  const read = async () => {
    const query = {
      searches: [{}],
      filter: { in: 'failed' },
      after: undefined,
      limit: MAX_GROUPED,
    };
    const failureOf = (item: unknown) => failureIn(item, world.isSecret);
    const page = await listIndexed(await world.handleOf(kind), { ...query, failureOf }, PATIENTLY);
    const byText = new Map<string, { key: string; count: number }>();
    for (const { key, failure } of page.entities) {
      const text = failure && shortened(failure);
      if (text) byText.set(text, { key, count: (byText.get(text)?.count ?? 0) + 1 });
    }
    return causesOf(
      [...byText].map(([halted, each]) => ({ ...each, halted, isUnreadable: false })),
    );
  };
  const keepMs = (causes: readonly Cause[]) =>
    causes.reduce((sum, { count }) => sum + count * KEEP_MS_PER_JOB, MIN_KEEP_MS);
  const known = await world.failedCauses(kind).get(read, keepMs);
  return failedByCause(total.machine, failed, known?.value ?? []);
}

function staleKeysOf(total: MachineTotal, { now, counts }: Call['scene']): readonly Problem[] {
  const found = ownFindingsOf(total, now, counts.machines);
  return brokenIn(
    found.filter(({ type }) => type === 'failed_jobs'),
    now,
  );
}
