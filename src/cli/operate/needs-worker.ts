/** Says how to erase the jobs of an unserved kind, since starting its worker would run them. */
import { ClusterError } from '../../errors.ts';
import type { Command } from '../call/call.ts';
import { TroubleError } from '../selection/troubles.ts';
import { withUnserved } from '../stores/unserved-kinds.ts';
import { NotFoundError } from '../terminal/failures.ts';

const PROBLEM = 'only a node that serves a kind can erase its entities';
const REMEDY =
  'To keep their steps from running, first run `chartmesh pause LIMIT` with --store. Then start a worker, and repeat this command. To clear a backlog, resume the limit only when no job is queued or in the inbox.';

class NeedsWorkerError extends ClusterError {
  readonly code = 'NEEDS_WORKER';
  readonly hint = REMEDY;
}

export function withWorkerAdvice(forget: Command): Command {
  return {
    ...forget,
    run: (call) =>
      forget.run(call).catch(async (error: unknown) => {
        if (error instanceof TroubleError && error.reason === 'unserved')
          call.note(new NeedsWorkerError(PROBLEM));
        if (!(error instanceof NotFoundError)) throw error;
        const [kind = ''] = call.target.split('/');
        await withUnserved({ ...call, kind }, async (unserved) => {
          if (!unserved) throw error;
          throw new NotFoundError(`no node serves entities of the kind ${kind}`, REMEDY);
        });
      }),
    withoutNodes: async ({ note }) => {
      note(new NeedsWorkerError(PROBLEM));
      return false;
    },
  };
}
