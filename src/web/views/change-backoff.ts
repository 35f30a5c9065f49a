/**
 * Decides when a page gets whole views instead of changes. If nearly all of a view changes each
 * time, computing the difference takes several times as long as serializing the view, and saves
 * few bytes. The decision depends only on this page's views, so it reveals nothing about others.
 */
import { WEB } from '../../limits/web.ts';
import type { Tree } from './json-tree.ts';

export class ChangeBackoff {
  /** The views since the last change that was worth computing. */
  #streak = 0;
  /** The views that are still to be sent whole before a difference is tried again. */
  #skips = 0;

  /** Called once for each view. Returns true if that view is to be sent whole. */
  skipsNext(): boolean {
    if (this.#skips === 0) return false;
    this.#skips -= 1;
    this.#streak += 1;
    return true;
  }

  /**
   * Records the size of a computed patch. After several patches that saved little, the next views
   * are sent in full. Their number is at most the length of the streak so far, so that a short
   * burst of large changes is followed by only a few full views.
   */
  note(patch: string, view: Tree): void {
    if (patch === '') return;
    const isWasted =
      view.length > WEB.wholeAnswerLength && patch.length > view.length * WEB.maxChangeShare;
    this.#streak = isWasted ? this.#streak + 1 : 0;
    if (this.#streak >= WEB.wastedChanges) this.#skips = Math.min(this.#streak, WEB.maxWholeViews);
  }
}
