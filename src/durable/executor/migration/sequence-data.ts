/**
 * A sequence stores its data (its input and the results so far) twice: in its context, and in the
 * input of the part that it is waiting for. If that part is a `step`, its input is exactly this
 * data, so this module applies a migration of the context to that input too. The input of any other
 * part was computed by a function and cannot be converted, so `check` only reports that it is out
 * of date.
 */

import { isEqual } from '../../../codec/visible.ts';
import { fieldsOf, isPlain } from '../../../fields.ts';
import { copyOf } from '../../../xstate/initial-context.ts';
import type { StoredActor } from '../../record/entity-record.ts';
import { type Data, type Part, passedResultsOf } from '../../sequence/parts.ts';
import type { Incompatibility } from './incompatibilities.ts';
import { convertsContext, own, renamed, rewritten, type Stage } from './migrations.ts';
import { changedPaths, isSubset, removedPath } from './removed-fields.ts';

const MAX_NAMED_PATHS = 5;

export class SequenceData {
  readonly #parts: readonly Part[];
  readonly #stages: readonly Stage[];
  /**
   * The sequence's data before each migration, and after the last one. An item is null if the
   * machine of that version was not a sequence.
   */
  readonly #versions: (Data | null)[] = [];
  /**
   * True if some migration converts the context, but has no `inputs` function for the waiting part.
   */
  #lacksInputs = false;
  /**
   * True if a change of the context was not applied to the step's input, because a later migration
   * converts that input with `inputs`.
   */
  #isPostponed = false;
  /**
   * The first path that a migration changes in the context, but at which the step's input already
   * differed from the context. The input keeps its value there.
   */
  #conflict: string | null = null;
  /** The paths of the step's input that `follow` has changed. */
  readonly #changed = new Set<string>();

  constructor(parts: readonly Part[], stages: readonly Stage[]) {
    this.#stages = stages;
    this.#parts = parts;
  }

  /**
   * Records the data of one version of the context. It makes a copy, because the next migration may
   * mutate the context.
   */
  add(context: unknown): void {
    const { input, results } = fieldsOf(context);
    const isData = isPlain(input) && isPlain(results);
    this.#versions.push(isData ? fieldsOf(copyOf({ ...input, ...results })) : null);
  }

  /** The input of the part `name` after a migration that converts the context without `inputs`. */
  follow(name: string, input: unknown, stageIndex: number): unknown {
    this.#lacksInputs = true;
    if (!this.#parts.some((part) => part.name === name && part.type === 'step')) return input;
    if (this.#mayFollow(name, input, stageIndex)) {
      const followed = this.#followed(input, stageIndex);
      for (const path of changedPaths(input, followed, 'input')) this.#changed.add(path);
      return followed;
    }
    this.#isPostponed = true;
    return input;
  }

  /**
   * Whether this migration's change of the context may be applied to the step's input. A later
   * migration's `inputs` function may expect the unconverted input, because that is what release
   * 0.5.0 passes to it. So the change is applied only if a dry run of all remaining migrations then
   * produces exactly the migrated data. A value that would be converted twice fails that test.
   */
  #mayFollow(name: string, input: unknown, stageIndex: number): boolean {
    const remaining = this.#stages.slice(stageIndex).map((stage, at, stages) => ({
      stage,
      convert: Object.entries(stage.names.inputs ?? {}).find(
        ([each, convert]) => convert && renamed('actors', each, stages.slice(at + 1)) === name,
      )?.[1],
    }));
    const next = remaining.find(({ convert }) => convert);
    if (!next) return true;
    if (!convertsContext(next.stage)) return false;
    const conflict = this.#conflict;
    try {
      let value = copyOf(input);
      for (const [at, { stage, convert }] of remaining.entries()) {
        value = convert
          ? rewritten(stage.from, convert, value)
          : this.#followed(value, stageIndex + at);
      }
      return this.#isMigrated(value);
    } catch {
      // The later `inputs` function has thrown, so it evidently expects the unconverted input.
      return false;
    } finally {
      this.#conflict = conflict;
    }
  }

  /**
   * Applies one migration's change of the context to the step's input. A field that the migration
   * removes stays in the input, because the step may rely on it, as it could in release 0.5.0. A
   * removed nested field stays only if nothing else in its top-level field changes. Otherwise a
   * dictionary whose keys are renamed would contain each entry twice.
   */
  #followed(input: unknown, stageIndex: number): unknown {
    const [before, after] = [this.#dataAt(stageIndex, input), this.#dataAt(stageIndex + 1, input)];
    if (!before || !after) return input;
    const changes = Object.entries(after).filter(
      ([key, value]) => !isSubset({ [key]: value }, before),
    );
    return this.#merge(before, { ...before, ...Object.fromEntries(changes) }, input, 'input');
  }

  /**
   * Whether `input` equals the fully migrated data. It may additionally contain fields that the
   * migrations removed, with the values that they last had.
   */
  #isMigrated(input: unknown): boolean {
    const withRemoved = this.#stages.reduce<unknown>(
      (data, _, index) => this.#followed(data, index) ?? this.#dataAt(index + 1, input),
      this.#dataAt(0, input),
    );
    const data = this.#dataAt(this.#stages.length, input);
    return isEqual(data, input) || (isSubset(data, input) && isSubset(input, withRemoved));
  }

  /**
   * Returns the data of one version. It is a copy, because an `inputs` function may mutate it. It
   * also includes the `ifPassed` values (the default results of newly added parts) that the step's
   * input has, since the context lacks them.
   */
  #dataAt(index: number, input: unknown): Data | null {
    const data = this.#versions[index];
    const passed = Object.entries(passedResultsOf(this.#parts)).filter(([name]) =>
      Object.hasOwn(fieldsOf(input), name),
    );
    return data ? fieldsOf(copyOf({ ...Object.fromEntries(passed), ...data })) : null;
  }

  /**
   * A three-way merge that applies the change from `before` to `after` to the step's `stored`
   * input. It preserves what an attempt has changed in that input, such as flags on the items that
   * it has already sent.
   */
  #merge(before: unknown, after: unknown, stored: unknown, path: string): unknown {
    if (isEqual(before, after) || isEqual(stored, after)) return stored;
    if (isEqual(before, stored)) return after;
    if (isPlain(before) && isPlain(after) && isPlain(stored)) {
      const entries = Object.keys({ ...stored, ...after }).flatMap((key) => {
        const [old, next] = [own(before, key), own(after, key)];
        const value = this.#merge(old, next, own(stored, key), `${path}.${key}`);
        const isInBoth = Object.hasOwn(before, key) === Object.hasOwn(after, key);
        const exists = value !== undefined || Object.hasOwn(isInBoth ? stored : after, key);
        return exists ? [[key, value]] : [];
      });
      return Object.fromEntries(entries);
    }
    if (Array.isArray(before) && Array.isArray(after) && Array.isArray(stored)) {
      if (before.length === after.length && before.length === stored.length)
        return stored.map((item, at) => this.#merge(before[at], after[at], item, `${path}[]`));
    }
    this.#conflict ??= path;
    return stored;
  }

  /**
   * Builds a note for `check` that lists the automatic changes to the waiting step's input. They
   * matter if the step's code expects the old values, and would convert them a second time.
   */
  changedIn(name: string): Incompatibility | null {
    const paths = [...this.#changed].sort().map((path) => `\`${path}\``);
    if (paths.length === 0) return null;
    const more = paths.length > MAX_NAMED_PATHS ? ' and more' : '';
    const what = `a migrated ${paths.slice(0, MAX_NAMED_PATHS).join(', ')}${more}`;
    const remedy = `if the step expects the old values, add \`inputs: { ${name}: (old) => old }\``;
    return { ...staleData(name, what, remedy), reason: 'migrated_input' };
  }

  /**
   * Builds a note for `check` if the waiting part still has data that the migrations have not
   * converted. `child` and `context` must already be migrated.
   */
  missedIn(name: string, child: StoredActor, context: unknown): Incompatibility | null {
    const inInputs = 'convert it in `inputs`';
    if (this.#conflict) {
      const what = `an unmigrated \`${this.#conflict}\`, which already differed from the context before the migration`;
      return staleData(name, what, inInputs);
    }
    const index = this.#parts.findIndex((part) => part.name === name);
    const part = this.#parts[index];
    if (!part) return null;
    if (part.type === 'step' && !this.#isPostponed) {
      const field = removedPath(child.input, this.#versions)?.join('.');
      if (field === undefined || !this.#lacksInputs) return null;
      const remedy = 'if the step must not get it, convert the input in `inputs`';
      return staleData(name, `the removed field \`${field}\``, remedy);
    }
    const hasChanged = !isEqual(this.#versions[0], this.#versions.at(-1));
    const data = { ...passedResultsOf(this.#parts.slice(0, index)), ...this.#versions.at(-1) };
    const fresh = hasChanged && selected(part, data);
    const { items, outputs } = fieldsOf(fieldsOf(context).each);
    if (hasChanged && Array.isArray(outputs)) {
      const remaining = Array.isArray(fresh) && fresh.slice(outputs.length);
      const remedy = 'convert `each.items` in `context`, and the current item in `inputs`';
      if (!isEqual(remaining, items))
        return staleData(
          name,
          'items that differ from those computed from the migrated data',
          remedy,
        );
    }
    // A request that has been sent no longer needs its input.
    if (!this.#lacksInputs || child.asked !== undefined) return null;
    const isStale = Array.isArray(items)
      ? !isEqual(items[0], child.input)
      : hasChanged && !isEqual(fresh, child.input);
    return isStale
      ? staleData(
          name,
          'an input that differs from the one computed from the migrated data',
          inInputs,
        )
      : null;
  }
}

/**
 * Computes a part's input, or the items of an `each`, from the data. If the part's function throws,
 * the error is returned, so that the result differs from any stored value.
 */
function selected({ select }: Part, data: Data): unknown {
  try {
    return select(data);
  } catch (error) {
    return error;
  }
}

function staleData(name: string, what: string, remedy: string): Incompatibility {
  const text = `will run \`${name}\` with ${what}: ${remedy}`;
  return { reason: 'stale_data', name, ofOne: `it ${text}`, ofMany: text };
}
