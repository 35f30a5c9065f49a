/** Keeps the views of recent answers, so that the next answer to a page has only the change. */
import { CLIENT } from '../client/limits.ts';
import type { Outcome } from '../client/protocol.ts';
import { WEB } from '../limits/web.ts';
import type { Timer } from '../ports.ts';
import { changeOf } from './changes.ts';
import { jsonOf } from './json-tree.ts';
import { type KeptView, KeptViews } from './kept-views.ts';
import type { Settings } from './options.ts';
import { type Encode, jsonWith, type Shown } from './views.ts';

interface Kept {
  readonly view: KeptView;
  readonly expiry: Timer;
}

export class Answers {
  readonly #settings: Settings;
  readonly #views: KeptViews;
  readonly #byTag = new Map<unknown, Kept>();

  constructor(settings: Settings) {
    this.#settings = settings;
    this.#views = new KeptViews(settings, 'answers');
  }

  /** The JSON of the `Outcome` of a request with this body. Each tag in `has` serves once. */
  outcomeOf(
    { kind, key, has }: Readonly<Record<string, unknown>>,
    fields: Pick<Outcome, 'caller' | 'answer'>,
    show: (encode: Encode) => Shown,
  ): string {
    if (!Array.isArray(has)) return jsonWith(fields, show(jsonOf));
    const { caller } = fields;
    const entity = JSON.stringify([kind, key]);
    const since: unknown = has.slice(-CLIENT.maxAnswers).find((tag) => {
      const view = this.#byTag.get(tag)?.view;
      return view?.caller === caller && view.entity === entity;
    });
    const base = this.#take(since);
    const { looks, ...rest } = show((view) => this.#views.treeOf(entity, view, base));
    const isLong = typeof looks !== 'string' && looks.length > WEB.wholeAnswerLength;
    const kept = this.#views.replace(base, isLong ? { caller, entity, tree: looks } : undefined);
    const tag = kept && this.#tag(kept);
    if (!base || !isLong) return jsonWith({ ...fields, tag }, { ...rest, looks });
    const patch = changeOf(base.tree, looks) || '{}';
    return `${jsonWith({ ...fields, tag, since }, rest).slice(0, -1)},"patch":${patch}}`;
  }

  clear(): void {
    for (const tag of this.#byTag.keys()) this.#views.release(this.#take(tag));
  }

  #tag(view: KeptView): string {
    const { limits, live } = this.#settings;
    const tag = Buffer.from(live.random.bytes(WEB.tagBytes)).toString('base64url');
    const expire = () => this.#views.release(this.#take(tag));
    const expiry = live.clock.setTimeout(expire, limits.streamMs);
    live.clock.unref?.(expiry);
    this.#byTag.set(tag, { view, expiry });
    return tag;
  }

  #take(tag: unknown): KeptView | undefined {
    const kept = this.#byTag.get(tag);
    if (kept) this.#settings.live.clock.clearTimeout(kept.expiry);
    this.#byTag.delete(tag);
    return kept?.view;
  }
}
