import { ClusterError, preview } from '../errors.ts';

/**
 * This node has received an event that its version of the machine does not handle, but another
 * node's version does, as during a deploy.
 */
export class NewEventError extends ClusterError {
  readonly code = 'NEW_EVENT';
  readonly hint =
    'Finish the deploy. If the entity cannot move, such a post becomes a dead letter five minutes after its running steps have ended.';

  constructor(kind: string, type: string, node: string) {
    super(
      `This node's machine lacks the event ${preview(type)}, which ${node} knows. Such events wait, and ${kind} moves to the nodes that know them`,
    );
  }
}
