/** What keeps an entity from running although it has work, for `show` and the console. */
import { isGeneratedId, logicName } from './labels.ts';

export interface QueuedStep {
  /** The id of the step's invocation, as `resolve` takes it. */
  readonly step: string;
  /** The name of its `limit()`. Null if it waits under the option `concurrency`. */
  readonly limit: string | null;
}

/**
 * The reasons are listed in the order in which an entity meets them between becoming due and
 * running, as src/durable/README.md describes.
 */
export type Holder =
  | {
      readonly type:
        | 'ownership'
        | 'wake_queue'
        | 'load_window'
        | 'max_awake'
        | 'isolation'
        | 'new_event';
    }
  /** `error` is that of the failed read or write, if the node has kept it. */
  | { readonly type: 'backoff'; readonly error: string | null }
  | { readonly type: 'permit'; readonly steps: readonly QueuedStep[] }
  /**
   * The handlers of these feeds have failed for the entity. That holds up its feed entries, but not
   * the entity itself.
   */
  | { readonly type: 'feed'; readonly feeds: readonly string[] };

/** The part of an `Invocation` that names its steps. */
interface Named {
  readonly work?: readonly { readonly id?: string; readonly name: string }[] | undefined;
}

const TEXTS = {
  ownership: 'its shard is moving to another node, which will run it',
  wake_queue: 'it is in the wake-up queue of its node, behind other entities that are due',
  load_window: 'it waits for the load window: its node loads only a few due entities at a time',
  max_awake: 'all slots of maxAwake are taken by other entities',
  isolation:
    'it waits for its turn in crash isolation, since a process died or lost its lease during its work',
  new_event: 'its next event waits for a node whose machine knows that type',
  backoff: 'a read or write of its record has failed, and is retried after a backoff',
} as const;

/** How many queued steps are named, since an entity with many children may have hundreds. */
const MAX_NAMED = 3;

/** `paused`: the names of the limits that are known to be paused. */
export function holderText(
  holder: Holder,
  invocations: readonly Named[],
  paused: readonly string[],
): string {
  if (holder.type === 'feed') return holder.feeds.map(feedText).join('; ');
  if (holder.type === 'backoff' && holder.error) return `${TEXTS.backoff}: ${holder.error}`;
  if (holder.type !== 'permit') return TEXTS[holder.type];
  const named = holder.steps.slice(0, MAX_NAMED).map(({ step: path, limit }) => {
    const step = stepLabel(path, invocations);
    if (limit === null) return `the step ${step} waits for a permit of its concurrency`;
    const pause = paused.includes(limit) ? ', which is paused' : '';
    return `the step ${step} waits for a permit of the limit ${limit}${pause}`;
  });
  const more = holder.steps.length - named.length;
  return [...named, ...(more > 0 ? [`${more} more wait`] : [])].join('; ');
}

function feedText(feed: string): string {
  return `the handler of the feed ${feed} fails for this entity, so its later entries wait`;
}

/** The path of a step, or its name if XState has generated a part of the path. */
function stepLabel(path: string, invocations: readonly Named[]): string {
  const ids = path.split('/');
  const step = invocations.flatMap(({ work = [] }) => work).find(({ id }) => id === path);
  return step && ids.some(isGeneratedId) ? logicName(step.name, ids.at(-1) ?? path) : path;
}
