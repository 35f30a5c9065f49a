/** `ask`, `send` and `post`. */

import type { AnyEventObject } from 'xstate';
import type { EntityAskOptions } from '../../actors/refs/entity-ref.ts';
import { ClusterError, preview } from '../../errors.ts';
import { fieldsOf } from '../../fields.ts';
import { ContinuingJobs } from '../../operations/continuing-jobs.ts';
import { handleOf, isDropped, wasTaken } from '../../operations/handles.ts';
import { counted } from '../../support/plurals.ts';
import type { Call, Command } from '../call/call.ts';
import { orRoom } from '../call/room-target.ts';
import { checkEntity, findEntity, findTarget, operatorOf, type Target } from '../call/targets.ts';
import { ABORT_EVENT } from '../inspect/job-lines.ts';
import { droppedBy, untakenByActor } from '../inspect/no-effect.ts';
import { entityEventIn } from '../terminal/events.ts';
import { UsageError } from '../terminal/failures.ts';
import { type Action, actOnMany, isMany, namingLines } from './many.ts';

export const ask: Command = {
  takes: ['TARGET', 'EVENT'],
  own: ['once'],
  run: async (call) => {
    const { target, event, options, printer, flags } = call;
    const found = await targetOf(call).catch(orRoom);
    if ('rooms' in found) {
      if (flags.once !== undefined)
        throw new UsageError(`--once applies only to entities, and ${target} is a room`);
      return printer.value(await found.ref.ask(event as AnyEventObject, options));
    }
    const { ref, entity } = found;
    if (entity === undefined) return printer.value(await ref.ask(event, options));
    printer.value(
      await entity.ref.ask(event, { ...options, once: flags.once, by: operatorOf(call) }),
    );
  },
};

export const send: Command = {
  takes: ['TARGET', 'EVENT'],
  own: ['once', 'filters'],
  run: async (call) => {
    const { event, flags } = call;
    const options = { ...call.options, once: flags.once, by: operatorOf(call) };
    if (isMany(call)) return sendToMany(call, options);
    const { deliver, entity } = await targetOf(call);
    let warning = entity ? null : await untakenByActor(call);
    try {
      await deliver(event, options);
    } catch (error) {
      if (!isDropped(error)) throw error;
      warning = droppedBy(call, error);
    }
    if (warning) return call.warn(warning);
    if (!entity) return;
    const continuing = new ContinuingJobs(event, call.options);
    await continuing.check(handleOf(call.guest, entity.ref.kind), entity.ref.key);
    noteContinuing(call, continuing);
  },
};

export const post: Command = {
  takes: ['ENTITY', 'EVENT'],
  takesKeyApart: true,
  own: ['once'],
  read: async ({ target, second, around }) => {
    checkEntity(target, 'post');
    return entityEventIn(second, around);
  },
  run: async (call) => {
    const { guest, target, event, options, flags } = call;
    const { ref } = await findEntity(guest, target);
    await ref.post(event, { ...options, once: flags.once, by: operatorOf(call) });
  },
};

async function sendToMany(call: Call, options: EntityAskOptions): Promise<void> {
  const { event, target } = call;
  const { type } = fieldsOf(event);
  if (target === '' || typeof type !== 'string') {
    throw new UsageError('with a filter, send takes a KIND and an event with a type');
  }
  const again = options.once === undefined ? '; without --once, a retry sends it again' : '';
  const continuing = new ContinuingJobs(event, call.options);
  const action: Action = {
    will: `get the event ${preview(type)}${again}`,
    idle: 'dropped the event',
    idleHint: 'Check the spelling of the event, or narrow the filters.',
    again:
      options.once === undefined
        ? 'but only for the entities that did not get the event, because it was sent without --once'
        : 'with the same --once',
    summary: () =>
      namingLines(
        continuing.keys.map((key) => `${target}/${key}`),
        'not ended, because a step had begun',
      ),
    facts: () => (continuing.keys.length > 0 ? { continuing: continuing.keys.length } : {}),
    on: async (handle, key) => {
      const isTaken = await wasTaken(handle.deliver(key, event, options));
      if (isTaken) await continuing.check(handle, key);
      return isTaken;
    },
  };
  try {
    await actOnMany(call, action);
  } finally {
    noteContinuing(call, continuing);
  }
}

class JobsContinueError extends ClusterError {
  readonly code = 'JOBS_CONTINUE';
  readonly hint: string;

  constructor(message: string, hint: string) {
    super(message);
    this.hint = hint;
  }
}

/** This is a note and not a warning, because `--strict` must not fail a cancel that has arrived. */
function noteContinuing({ event, flags, note }: Call, { keys, unchecked }: ContinuingJobs): void {
  if (keys.length > 0) {
    const jobs = counted(keys.length, 'job continues', 'jobs continue');
    const newOnce = flags.once === undefined ? '' : ', with another --once';
    const hint =
      fieldsOf(event).abort === true
        ? 'An `atMostOnce` step that may have had its effect is never aborted. Wait for its outcome.'
        : `To abort such a job, send ${ABORT_EVENT}${newOnce}. A call that has started may still take effect.`;
    note(new JobsContinueError(`${jobs}, because a step that has begun keeps its retries`, hint));
  }
  if (unchecked > 0) {
    const entities = counted(unchecked, 'entity', 'entities');
    const hint =
      'A job whose step has begun continues. Look for such jobs with `chartmesh ls entities --status active`.';
    note(
      new JobsContinueError(`${entities} took the event, and could not be read afterwards`, hint),
    );
  }
}

async function targetOf({ guest, target, options, flags }: Call): Promise<Target> {
  const found = await findTarget(guest, target, options);
  if (found.entity || flags.once === undefined) return found;
  throw new UsageError(`--once applies only to entities, and ${target} is an actor`);
}
