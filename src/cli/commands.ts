/** The commands of the program. */

import type { Diagnosis } from '../inspect/diagnosis.ts';
import type { NodeInfo } from '../membership/node-info.ts';
import { storeLinksIn } from '../operations/inventory/examined.ts';
import { adopt } from './adopt.ts';
import { backfill } from './backfill.ts';
import type { Command, Examination, StoreCommand } from './call.ts';
import { copy } from './copy.ts';
import { doctor } from './doctor.ts';
import { drain } from './drain.ts';
import { dropFeed } from './drop-feed.ts';
import { durationText } from './durations.ts';
import { NotFoundError } from './failures.ts';
import { history } from './history.ts';
import { discard, resend } from './letters.ts';
import { pause, resume } from './limits.ts';
import { ls } from './ls.ts';
import { forget, retry } from './manage.ts';
import { move } from './move.ts';
import { askNode } from './nodes.ts';
import { page } from './page.ts';
import { repair } from './repair.ts';
import { resolve } from './resolve.ts';
import { ask, post, send } from './send.ts';
import { show } from './show.ts';
import { findTarget } from './targets.ts';
import { check, migrate } from './versions.ts';
import { watch } from './watch.ts';

const members: Command = {
  takes: [],
  run: async ({ guest, options, printer }) => {
    // Each node reports its numbers itself.
    const missing = guest.getNodeIds().filter((id) => !guest.isNodeConnected(id));
    await Promise.allSettled(missing.map((id) => guest.connect(id, options)));
    const nodes = await Promise.all(
      guest.getNodes().map(async (node): Promise<NodeInfo & Pick<Diagnosis, 'storeLinks'>> => {
        const isAsked = node.status === 'connected';
        const asked = isAsked ? askNode(guest, node.id, ['diagnose'], options) : null;
        // A node that does not answer is still listed.
        const storeLinks = storeLinksIn(await asked?.catch(() => null));
        return storeLinks.length > 0 ? { ...node, storeLinks } : node;
      }),
    );
    printer.list(
      nodes,
      {
        node: ({ id }) => id,
        status: ({ status }) => status,
        actors: ({ processCount, status }) => (status === 'connected' ? processCount : ''),
        uptime: ({ uptimeMs, status }) => (status === 'connected' ? durationText(uptimeMs) : ''),
        ...(nodes.some(({ storeLinks }) => storeLinks) && {
          'store links': ({ storeLinks = [] }) => storeLinks.length,
        }),
      },
      ['node'],
    );
  },
};

const snapshot: Command = {
  takes: ['TARGET'],
  run: async ({ guest, target, options, printer }) => {
    const { ref } = await findTarget(guest, target, options);
    const state: unknown = await ref.snapshot(options);
    if (state === undefined)
      throw new NotFoundError(
        `${target} has no state`,
        'Functions keep none, and an entity is created by its first event.',
      );
    printer.value(state);
  },
};

export const COMMANDS: ReadonlyMap<string, Command | Examination | StoreCommand> = new Map(
  Object.entries({
    members,
    page,
    ls,
    show,
    history,
    snapshot,
    watch,
    ask,
    send,
    post,
    retry,
    resolve,
    repair,
    forget,
    resend,
    discard,
    backfill,
    'drop-feed': dropFeed,
    pause,
    resume,
    drain,
    doctor,
    check,
    migrate,
    copy,
    move,
    adopt,
  }),
);
