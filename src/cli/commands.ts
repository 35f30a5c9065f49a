/** The commands of the program. */

import type { Command, Examination, StoreCommand } from './call/call.ts';
import { missingRoom, orRoom } from './call/room-target.ts';
import { findTarget } from './call/targets.ts';
import { doctor } from './inspect/doctor.ts';
import { history } from './inspect/history.ts';
import { items } from './inspect/items.ts';
import { discard, resend } from './inspect/letters.ts';
import { pause, resume } from './inspect/limits.ts';
import { ls } from './inspect/ls.ts';
import { members } from './inspect/members.ts';
import { show } from './inspect/show.ts';
import { watch } from './inspect/watch.ts';
import { backfill } from './operate/backfill.ts';
import { drain } from './operate/drain.ts';
import { dropFeed } from './operate/drop-feed.ts';
import { forget, retry } from './operate/manage.ts';
import { withWorkerAdvice } from './operate/needs-worker.ts';
import { reopen } from './operate/reopen.ts';
import { repair } from './operate/repair.ts';
import { resolve } from './operate/resolve.ts';
import { ask, post, send } from './operate/send.ts';
import { page } from './page/page.ts';
import { adopt } from './stores/adopt.ts';
import { copy } from './stores/copy.ts';
import { move } from './stores/move.ts';
import { check, migrate } from './stores/versions.ts';
import { NotFoundError } from './terminal/failures.ts';

const snapshot: Command = {
  takes: ['TARGET'],
  run: async ({ guest, target, options, printer }) => {
    const found = await findTarget(guest, target, options).catch(orRoom);
    const state: unknown = await found.ref.snapshot(options);
    if (state === undefined && 'rooms' in found) throw missingRoom(target);
    if (state === undefined)
      throw new NotFoundError(
        `${target} has no state`,
        'An actor that is a function has no state, and an entity has none before its first event.',
      );
    printer.value(state);
  },
};

export const COMMANDS: ReadonlyMap<string, Command | Examination | StoreCommand> = new Map(
  Object.entries({
    members,
    console: page,
    ls,
    show,
    items,
    history,
    snapshot,
    watch,
    ask,
    send,
    post,
    retry,
    resolve,
    repair,
    reopen,
    forget: withWorkerAdvice(forget),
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
