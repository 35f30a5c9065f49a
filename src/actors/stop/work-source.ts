/** What a feature registers with `Drain.add`, so that a graceful stop waits for its work. */
import { OpenCount } from '../../support/open-count.ts';

/**
 * The stages of a stop, in order. A stage begins when the work of all earlier ones has finished, or
 * when their time is up. The first two end at the limit, and the others at the deadline of hooks.
 * Each stage also waits for the work of earlier ones that has arisen meanwhile.
 *
 * - `work`: the application's running work, which may need everything that the node has.
 * - `handOver`: the moves of entities, rooms and singletons.
 * - `terminate`: the hooks of servers, which the earlier stages may call.
 * - `close`: the shards and singletons that no other node has taken, which those hooks may call.
 * - `requests`: the HTTP requests that have arrived during the stop.
 * - `replies`: the node makes no more calls, and awaits the replies to its last ones.
 */
export const STAGES = ['work', 'handOver', 'terminate', 'close', 'requests', 'replies'] as const;
export type Stage = (typeof STAGES)[number];

export const ASKS = 'asks without a reply';
export const SENDS = 'handlers of sent messages';

export interface WorkSource {
  readonly stage: Stage;
  /**
   * What `count` counts, in the plural, for the warning about unfinished work. Sources with the
   * same name are added up. Leave it out only if the feature reports a loss itself.
   */
  readonly name?: string;
  readonly count?: () => number;
  /** Whether the stop waits for the source. By default it does while the count is above 0. */
  isAwaited?(): boolean;
  /**
   * For work that may never run out, such as messages: the part that is open now. It is called
   * once, at three quarters of the limit. From then on, the hooks wait only for that part.
   */
  beforeHooks?(): OpenWork[];
  /** Called when the stage begins. */
  begin?(): void;
  /** Called before each check, in all stages. */
  poll?(): void;
  /** Whether the node must still accept asks, as it may until the deadline for new work. */
  keepsOpen?(isBeforeDeadline: boolean): boolean;
  /** Called when the node begins to refuse the asks of other nodes. */
  refuse?(): void;
  /** Whether the source will run hooks of the application. */
  hasHooks?(): boolean;
  /** Ends what is still unfinished after the last stage. */
  cutOff?(): void;
  /** Details for the warning, which never cause one. */
  notes?(): readonly string[];
  /** An exception for work that no other node can take: no deadline passes while it is awaited. */
  readonly isBacklog?: boolean;
  /** An exception for `handOverMs` and for states in transit: a later deadline for its stage. */
  extendsTo?(): number;
}

/** Returns whether a piece of work, such as an ask, is still unfinished. */
export type OpenWork = () => boolean;

/** Whether some of the work is unfinished. Removes finished work from the end of the list. */
export function hasOpen(work: OpenWork[]): boolean {
  while (work.at(-1)?.() === false) work.pop();
  return work.length > 0;
}

/** A source for the work that is open when its stage begins. Later work does not count. */
export function openAt(stage: Stage, list: () => OpenWork[]) {
  let first: OpenWork[] = [];
  const begin = (): void => {
    first = list();
  };
  const count = (): number => first.filter((isOpen) => isOpen()).length;
  return { stage, begin, count, isAwaited: (): boolean => hasOpen(first) };
}

/**
 * The sources for calls. The hooks wait only for the first ones, because a program that calls in a
 * loop always has one open. Those have had the whole limit, so only later ones delay the goodbye.
 */
export function callSources(name: string, list: () => OpenWork[]) {
  const first = { ...openAt('work', list), name };
  return [
    first,
    { stage: 'replies', name, count: () => Math.max(0, list().length - first.count()) },
  ] as const;
}

/** The unsettled promises that the actions of rooms and entities have returned. */
export class ActionPromises implements WorkSource {
  readonly stage = 'work';
  readonly name = 'promises of actions';
  readonly #open = new OpenCount();
  readonly count = (): number => this.#open.size;
  readonly beforeHooks = (): OpenWork[] => [this.#open.mark()];

  add(promise: PromiseLike<unknown>): void {
    const settled = this.#open.add();
    promise.then(settled, settled);
  }
}
