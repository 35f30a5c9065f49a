/** `backfill`: gives a feed one entry for each stored entity. */
import { ClusterError, preview } from '../../errors.ts';
import { counted } from '../../support/plurals.ts';
import type { Command } from '../call/call.ts';
import { confirm } from '../call/confirm.ts';
import { entitiesOf } from '../call/targets.ts';
import { NoEffectError } from '../terminal/failures.ts';
import { ProgressLine } from '../terminal/progress.ts';

class IncompleteBackfillError extends ClusterError {
  readonly code = 'BACKFILL_INCOMPLETE';
  readonly hint = 'Run `chartmesh check` for the causes, fix them, and backfill again.';
}

const entriesText = (count: number) => counted(count, 'entry', 'entries');

export const backfill: Command = {
  takes: ['KIND', 'FEED'],
  own: ['restart'],
  seconds: '30',
  run: async (call) => {
    const { guest, target: kind, second: feed, flags, options, printer, around } = call;
    const handle = await entitiesOf(guest, kind);
    await confirm(call, [`the feed ${preview(feed)} will get an entry for each entity of ${kind}`]);
    const line = new ProgressLine(around.stderr, flags.json === true);
    const report = await handle
      .backfill(feed, {
        ...options,
        restart: flags.restart,
        onProgress: ({ entries }) => line.show(`${kind}: so far ${entriesText(entries)}`),
      })
      .finally(line.clear);
    const { entries, unreadable, failures } = report;
    const lines = failures.map(({ key, error }) => `  no entry for ${kind}/${key}: ${error}`);
    printer.say([`${entriesText(entries)} added`, ...lines], { kind, feed, ...report });
    if (unreadable > 0) {
      const count = counted(unreadable, 'entity', 'entities');
      throw new IncompleteBackfillError(`${count} of ${kind} could not be read`);
    }
    if (entries > 0) return;
    call.warn(new NoEffectError(`${kind} has no entities`, 'Check the kind and the cluster.'));
  },
};
