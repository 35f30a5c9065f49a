/** The commands of the program. */

import { adopt } from './adopt.ts';
import { backfill } from './backfill.ts';
import type { Command, Examination, StoreCommand } from './call.ts';
import { copy } from './copy.ts';
import { doctor } from './doctor.ts';
import { drain } from './drain.ts';
import { dropFeed } from './drop-feed.ts';
import { NotFoundError } from './failures.ts';
import { history } from './history.ts';
import { discard, resend } from './letters.ts';
import { pause, resume } from './limits.ts';
import { ls } from './ls.ts';
import { forget, retry } from './manage.ts';
import { members } from './members.ts';
import { move } from './move.ts';
import { page } from './page.ts';
import { repair } from './repair.ts';
import { resolve } from './resolve.ts';
import { ask, post, send } from './send.ts';
import { show } from './show.ts';
import { findTarget } from './targets.ts';
import { check, migrate } from './versions.ts';
import { watch } from './watch.ts';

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
