/**
 * `copy`: copies the data of all clusters in a SQLite file into an empty PostgreSQL database. The
 * clusters must be stopped.
 */
import { POSTGRES_FORMAT } from '../../durable/store/postgres/schema.ts';
import { ClusterError, preview } from '../../errors.ts';
import { counted } from '../../support/plurals.ts';
import { systemClock } from '../../system/clock.ts';
import type { StoreCommand } from '../call/call.ts';
import { CopyError } from '../copy/copy-error.ts';
import { onlyPauses } from '../copy/pauses.ts';
import { cellOf, Digest, translated } from '../copy/rows.ts';
import { Source, type SourceRow } from '../copy/source.ts';
import { OWN_TABLES, Target } from '../copy/target.ts';
import { UsageError } from '../terminal/failures.ts';
import { ProgressLine } from '../terminal/progress.ts';
import { type OpenStore, openStore } from './open-store.ts';

/** The addresses and the permits of stopped nodes are of no use in the target. */
const LEFT_BEHIND = [...OWN_TABLES, 'chartmesh_node', 'chartmesh_limit'];

export const copy: StoreCommand = {
  takes: ['FILE', 'URL'],
  optional: 1,
  onStore: async ({ target: file, second, store, flags, printer, around }) => {
    const url = second || store;
    if (!url) throw new UsageError('name the URL of PostgreSQL, or put it in CHARTMESH_STORE');
    if (flags['cluster-name'] !== undefined) {
      throw new UsageError('copy always copies all clusters in the file: leave out --cluster-name');
    }
    await using from = await openStore(file);
    await using to = await openStore(url);
    const line = new ProgressLine(around.stderr, flags.json);
    const tables = await copyAll(from, to, line).finally(line.clear);
    const rows = Object.entries(tables).filter(([, count]) => count > 0);
    const lines = rows.map(([table, count]) => `${table}: ${counted(count, 'row')}`);
    // Mention the option `schema`, because nodes without it would not find the tables, and would
    // create empty ones.
    const schema = to.postgres?.schema;
    const option = schema ? ` with postgresStore(pool, { schema: ${preview(schema)} })` : '';
    const last = `copied and verified; start the nodes on ${to.label}${option}, and none on the file`;
    printer.say([...lines, last], { from: from.label, to: to.label, tables });
    return 0;
  },
};

/** Resolves to the number of rows of each table. */
async function copyAll(from: OpenStore, { postgres, store }: OpenStore, line: ProgressLine) {
  if (from.postgres || !postgres)
    throw new UsageError('copy needs a SQLite file as source and PostgreSQL as target');
  const source = await Source.open(from.label, systemClock);
  try {
    checkFormat(source, from.label);
    // This creates the tables, or says why it cannot.
    const session = await store.open('default', systemClock);
    const pauses = pausesIn(source);
    // The first read creates `chartmesh_limit`.
    const limits = pauses.length > 0 ? session.readLimit('') : Promise.resolve();
    await limits.finally(() => session.close());
    return await postgres.withClient(async (client) => {
      const target = new Target(client);
      await target.begin(postgres.schema, source.storeId);
      return fill(target, source, pauses, line);
    });
  } catch (cause) {
    if (cause instanceof ClusterError) throw cause;
    const hint =
      'Fix the cause, and run the command again. The copy is atomic, so the target has either all rows or none.';
    throw new CopyError('the copy has failed', hint, { cause });
  } finally {
    source.close();
  }
}

function checkFormat(source: Source, path: string): void {
  if (!source.tables.some(({ name }) => name === 'chartmesh_entity')) {
    throw new CopyError(
      `${path} has no chartmesh tables`,
      'Pass the SQLite file that the nodes use.',
    );
  }
  if (source.format > POSTGRES_FORMAT) {
    throw new CopyError(
      `${path} has format ${source.format}`,
      'Use the same chartmesh release as the nodes.',
    );
  }
}

function pausesIn(source: Source): readonly SourceRow[] {
  const table = source.tables.find(({ name }) => name === 'chartmesh_limit');
  return table ? onlyPauses([...source.pages(table)].flat(), systemClock.wallNow()) : [];
}

async function fill(
  target: Target,
  source: Source,
  pauses: readonly SourceRow[],
  line: ProgressLine,
) {
  const counts: Record<string, number> = {};
  for (const table of source.tables.filter(({ name }) => !LEFT_BEHIND.includes(name))) {
    const { name } = table;
    const columns = target.columnsFor(name, table.columns);
    const total = source.count(table);
    const report = (what: string, rows: number) =>
      line.show(`${name}: ${rows.toLocaleString('en')} of ${counted(total, 'row')} ${what}`);
    const sent = new Digest();
    for (const page of source.pages(table)) {
      const rows = page.map((row) => translated(name, row));
      for (const row of rows) sent.add(columns.map((each) => cellOf(row[each.name], each.type)));
      await target.insert(name, columns, rows);
      report('copied', sent.rows);
    }
    const found = await target.digest(name, columns, (rows) => report('verified', rows));
    if (found.rows !== total || !found.equals(sent)) {
      const hint = 'Nothing was copied. Look for triggers and policies on the table in the target.';
      throw new CopyError(`the rows of ${name} in the target differ from those in the file`, hint);
    }
    counts[name] = total;
  }
  if (pauses[0]) {
    const columns = target.columnsFor('chartmesh_limit', Object.keys(pauses[0]));
    await target.insert('chartmesh_limit', columns, pauses);
    counts.chartmesh_limit = pauses.length;
  }
  await target.commit(source.storeId, source.lastMessageId);
  return counts;
}
