/**
 * Remembers the views that were recently sent in responses to events and creations, so that the
 * next response to the same page can contain only a patch. Each remembered view has a random tag,
 * which the page sends back in the field `has`.
 */
import * as CLIENT from '../client/limits.ts';
import type { Outcome } from '../client/protocol.ts';
import { WEB } from '../limits/web.ts';
import type { Timer } from '../ports.ts';
import type { Settings } from './options.ts';
import { ChangeBackoff } from './views/change-backoff.ts';
import { changeOf } from './views/changes.ts';
import { jsonOf } from './views/json-tree.ts';
import { type KeptView, KeptViews } from './views/kept-views.ts';
import { type Encode, jsonWith, type Shown } from './views.ts';

interface Kept {
  readonly view: KeptView;
  /**
   * Whether a patch can be computed from `view`. It is false if the page has since been sent full
   * views, and `view` then only counts against the memory budget.
   */
  readonly isBase: boolean;
  readonly backoff: ChangeBackoff;
}

export class Answers {
  readonly #settings: Settings;
  readonly #views: KeptViews;
  readonly #byTag = new Map<unknown, { readonly kept: Kept; readonly expiry: Timer }>();

  constructor(settings: Settings) {
    this.#settings = settings;
    this.#views = new KeptViews(settings, 'answers');
  }

  /**
   * Builds the JSON response (an `Outcome`) to a request with this body. If `has` contains the tag
   * of a remembered view, the response has a patch instead of the full view. Each tag can be used
   * only once.
   */
  outcomeOf(
    { kind, key, has }: Readonly<Record<string, unknown>>,
    fields: Pick<Outcome, 'caller' | 'answer'>,
    show: (encode: Encode) => Shown,
  ): string {
    if (!Array.isArray(has)) return jsonWith(fields, show(jsonOf));
    const { caller } = fields;
    const entity = JSON.stringify([kind, key]);
    const since: unknown = has.slice(-CLIENT.maxAnswers).find((tag) => {
      const view = this.#byTag.get(tag)?.kept.view;
      return view?.caller === caller && view.entity === entity;
    });
    const last = this.#take(since);
    if (last?.backoff.skipsNext()) {
      return jsonWith({ ...fields, tag: this.#tag({ ...last, isBase: false }) }, show(jsonOf));
    }
    const { looks, ...rest } = show((view) => this.#views.treeOf(entity, view, last?.view));
    const isLong = typeof looks !== 'string' && looks.length > WEB.wholeAnswerLength;
    const next = isLong ? { caller, entity, tree: looks } : undefined;
    const view = this.#views.replace(last?.view, next);
    const backoff = last?.backoff ?? new ChangeBackoff();
    const tag = view && this.#tag({ view, isBase: true, backoff });
    if (!last?.isBase || !isLong) return jsonWith({ ...fields, tag }, { ...rest, looks });
    const patch = changeOf(last.view.tree, looks);
    backoff.note(patch, looks);
    return `${jsonWith({ ...fields, tag, since }, rest).slice(0, -1)},"patch":${patch || '{}'}}`;
  }

  clear(): void {
    for (const tag of this.#byTag.keys()) this.#views.release(this.#take(tag)?.view);
  }

  #tag(kept: Kept): string {
    const { limits, live } = this.#settings;
    const tag = Buffer.from(live.random.bytes(WEB.tagBytes)).toString('base64url');
    const expire = () => this.#views.release(this.#take(tag)?.view);
    const expiry = live.clock.setTimeout(expire, limits.streamMs);
    live.clock.unref?.(expiry);
    this.#byTag.set(tag, { kept, expiry });
    return tag;
  }

  #take(tag: unknown): Kept | undefined {
    const entry = this.#byTag.get(tag);
    if (entry) this.#settings.live.clock.clearTimeout(entry.expiry);
    this.#byTag.delete(tag);
    return entry?.kept;
  }
}
