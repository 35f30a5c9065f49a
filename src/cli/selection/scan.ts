/** `--where` with a field of the context that has no index: scans the entities of a kind. */
import { InvalidEntityOptionError } from '../../errors/durable.ts';
import { ClusterError, preview } from '../../errors.ts';
import {
  type FieldCondition,
  FieldScan,
  isContextPath,
  isSecretPath,
} from '../../operations/field-scan.ts';
import type { Handle } from '../../operations/handles.ts';
import { type IndexedPage, type IndexQuery, listScanned } from '../../operations/selection.ts';
import { counted } from '../../support/plurals.ts';
import type { Call } from '../call/call.ts';
import type { Hide } from '../call/secrets.ts';
import { UsageError } from '../terminal/failures.ts';
import { ProgressLine } from '../terminal/progress.ts';

/** The number of entities after which the progress is updated and the matches are printed. */
const SCANNED_PER_PAGE = 1_000;

class ScanNote extends ClusterError {
  readonly code = 'SCANNING';
  readonly hint = 'The scan reads every entity that the other filters select, so it can be slow.';
}

export class CommandScan {
  /** The conditions that have no index. */
  readonly conditions: readonly FieldCondition[];
  readonly #call: Call;
  readonly #handle: Handle;
  readonly #kind: string;
  readonly #scan: FieldScan;
  readonly #line: ProgressLine;
  /** An action lists its entities again after the confirmation, and then shows its own progress. */
  #isFirstPass = true;

  private constructor(
    call: Call,
    handle: Handle,
    kind: string,
    conditions: readonly FieldCondition[],
    { isSecret }: Hide,
  ) {
    this.conditions = conditions;
    this.#call = call;
    this.#handle = handle;
    this.#kind = kind;
    this.#scan = new FieldScan(conditions, isSecret);
    this.#line = new ProgressLine(call.around.stderr, call.flags.json);
  }

  /**
   * Returns null if no condition needs a scan.
   *
   * @throws UsageError for a redacted field
   */
  static async plan(
    call: Call,
    handle: Handle,
    kind: string,
    conditions: readonly FieldCondition[],
    hide: Hide,
  ): Promise<CommandScan | null> {
    const unindexed: FieldCondition[] = [];
    for (const condition of conditions) {
      const { field } = condition;
      if (!isContextPath(field) || (await hasIndex(call, handle, field))) continue;
      if (hide.isSecret && isSecretPath(field, hide.isSecret)) {
        const hint = 'To filter by this field, pass --reveal.';
        throw new UsageError(`the values of ${preview(field)} are hidden`, hint);
      }
      unindexed.push(condition);
    }
    if (unindexed.length === 0) return null;
    const fields = unindexed.map(({ field }) => preview(field)).join(' or ');
    call.note(new ScanNote(`${kind} has no index ${fields}, so its entities are scanned`));
    return new CommandScan(call, handle, kind, unindexed, hide);
  }

  /** @throws InvalidEntityOptionError at the end of the list, if no entity had one of the fields */
  async list(query: IndexQuery): Promise<IndexedPage> {
    const scanning = { ...query, scan: this.#scan, maxScanned: SCANNED_PER_PAGE };
    const page = await listScanned(this.#handle, scanning, this.#call.options).catch((error) => {
      this.#line.clear();
      throw error;
    });
    if (!this.#isFirstPass) return page;
    this.#line.show(`${counted(this.#scan.scanned, 'entity', 'entities')} scanned`);
    // The caller may print the matches next, and they must not continue the line of progress.
    if (page.entities.length > 0 || page.next === null) this.#line.clear();
    if (page.next === null) {
      this.#isFirstPass = false;
      this.#scan.refuseMissingField(this.#kind);
    }
    return page;
  }
}

/**
 * Whether the kind has an index with this name. Only a node that serves the kind knows, because the
 * name of an index may look like a path.
 */
async function hasIndex({ options }: Call, handle: Handle, field: string): Promise<boolean> {
  try {
    await handle.list({ where: { [field]: '' }, limit: 1 }, options);
    return true;
  } catch (error) {
    if (error instanceof InvalidEntityOptionError) return false;
    throw error;
  }
}
