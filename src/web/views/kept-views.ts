/** The memory budget for views that pages have received, which are the bases of later changes. */
import { preview } from '../../errors.ts';
import { WEB } from '../../limits/web.ts';
import type { Clock } from '../../ports.ts';
import { warnProcess } from '../../system/output.ts';
import { isTree, type Tree, treeOf } from './json-tree.ts';

export interface KeptView {
  readonly caller: string;
  /** Identifies the entity. It is the same in all views of that entity. */
  readonly entity: string;
  readonly tree: Tree;
}

type Budget = 'stateBytes' | 'stateBytesPerCaller';

/** The part of the handler's settings that the budget depends on. */
interface Settings {
  readonly limits: Readonly<Record<Budget, number>>;
  readonly live: { readonly clock: Pick<Clock, 'now'> };
}

type Purpose = keyof typeof WEB.viewShares;

export class KeptViews {
  readonly #settings: Settings;
  readonly #purpose: Purpose;
  /**
   * The memory of each caller's views. Subtrees that are shared with other callers count in full.
   */
  readonly #callerBytes = new Map<string, number>();
  /** The newest view of each entity, with which the next shares its equal parts. */
  readonly #newest = new Map<string, KeptView>();
  readonly #warnedAt = new Map<string, number>();
  #bytes = 0;

  constructor(settings: Settings, purpose: Purpose) {
    this.#settings = settings;
    this.#purpose = purpose;
  }

  treeOf(entity: string, view: object, last: KeptView | undefined): Tree {
    return treeOf(view, this.#newest.get(entity)?.tree, last?.tree);
  }

  /** Releases `last`. Returns `next` if it fits, in which case it must be released later. */
  replace(last: KeptView | undefined, next: KeptView | undefined): KeptView | undefined {
    // Add the new view before releasing the old one. A subtree that both share then never drops to
    // zero references, so the counts inside it need no update.
    if (next) this.#charge(next, 1);
    this.release(last);
    if (!next) return undefined;
    const { caller, entity } = next;
    const fits =
      this.#isWithin('stateBytesPerCaller', this.#callerBytes.get(caller) ?? 0, caller) &&
      this.#isWithin('stateBytes', this.#bytes, caller);
    if (fits) this.#newest.set(entity, next);
    else this.release(next);
    return fits ? next : undefined;
  }

  release(view: KeptView | undefined): void {
    if (!view) return;
    this.#charge(view, -1);
    if (this.#newest.get(view.entity) === view) this.#newest.delete(view.entity);
  }

  #charge({ caller, tree }: KeptView, sign: 1 | -1): void {
    add(this.#callerBytes, caller, sign * tree.bytes);
    this.#count(tree, sign);
  }

  /** Counts references, so that a subtree of several views counts once in `#bytes`. */
  #count(tree: Tree, sign: 1 | -1): void {
    tree.holders += sign;
    const hasOtherHolders = tree.holders > (sign > 0 ? 1 : 0);
    if (hasOtherHolders) return;
    let ownBytes = tree.bytes;
    for (const part of tree.parts) {
      if (!isTree(part)) continue;
      ownBytes -= part.bytes;
      this.#count(part, sign);
    }
    this.#bytes += sign * ownBytes;
  }

  /** An exhausted budget fails no request, so it is a warning, and does not reach `onError`. */
  #isWithin(limit: Budget, bytes: number, caller: string): boolean {
    const { limits, live } = this.#settings;
    const share = WEB.viewShares[this.#purpose];
    if (bytes <= limits[limit] * share) return true;
    const now = live.clock.now();
    if (now - (this.#warnedAt.get(limit) ?? Number.NEGATIVE_INFINITY) >= WEB.limitReportMs) {
      this.#warnedAt.set(limit, now);
      const cause = `The views of ${this.#purpose} exceed ${100 * share}% of limits.${limit} (${limits[limit]})`;
      const effect = `the caller ${preview(caller)} gets whole views instead of changes`;
      warnProcess(
        `${cause}, so ${effect}. Raise that limit of web(), or shorten the views.`,
        'CHARTMESH_WEB_WHOLE_VIEWS',
      );
    }
    return false;
  }
}

function add<TKey>(sums: Map<TKey, number>, key: TKey, amount: number): void {
  const sum = (sums.get(key) ?? 0) + amount;
  if (sum === 0) sums.delete(key);
  else sums.set(key, sum);
}
