/** The errors for nodes that serve one kind with different settings, as during a deploy. */
import { ClusterError, preview } from '../errors.ts';

/** Another node serves the kind without a feed that this node declares. */
export class FeedsDifferError extends ClusterError {
  readonly code = 'FEEDS_DIFFER';
  readonly hint =
    "If the feed is new, finish the deploy and then call backfill(), which gives the handler each entity's current state. If the feed is being removed, no action is needed.";

  constructor(feed: string, node: string) {
    super(
      `${node} serves this kind without the feed ${preview(feed)}, so transitions on that node may be missing from the feed`,
    );
  }
}

/** Another node runs a step under a limit with another name. */
export class LimitsDifferError extends ClusterError {
  readonly code = 'LIMITS_DIFFER';
  readonly hint =
    'If the limit was renamed, finish the deploy, and repeat any pause under the new name. To change only its settings, keep its name.';

  constructor(step: string, own: string, other: string, node: string) {
    super(
      `The step '${step}' has the limit ${preview(own)} on this node, and ${preview(other)} on ${node}. These limits count their permits separately, and a pause of one does not affect the other`,
    );
  }
}
