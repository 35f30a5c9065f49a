/** `ask`, `send` and `post`. */

import type { AnyEventObject } from 'xstate';
import type { EntityAskOptions } from '../../actors/refs/entity-ref.ts';
import { preview } from '../../errors.ts';
import { fieldsOf } from '../../fields.ts';
import { isDropped, wasTaken } from '../../operations/handles.ts';
import type { Call, Command } from '../call/call.ts';
import { orRoom } from '../call/room-target.ts';
import { checkEntity, findEntity, findTarget, operatorOf, type Target } from '../call/targets.ts';
import {
  droppedBy,
  finishedEntity,
  glance,
  unknownToKind,
  untakenByActor,
} from '../inspect/no-effect.ts';
import { entityEventIn } from '../terminal/events.ts';
import { UsageError } from '../terminal/failures.ts';
import { actOnMany, isMany } from './many.ts';

export const ask: Command = {
  takes: ['TARGET', 'EVENT'],
  own: ['once'],
  run: async (call) => {
    const { target, event, options, printer, flags } = call;
    const found = await targetOf(call).catch(orRoom);
    if ('rooms' in found) {
      if (flags.once !== undefined)
        throw new UsageError(`--once is for entities, and ${target} is a room`);
      return printer.value(await found.ref.ask(event as AnyEventObject, options));
    }
    const { ref, entity } = found;
    if (entity === undefined) return printer.value(await ref.ask(event, options));
    // A finished entity answers with its output, and a repeated `once` with its first answer.
    const isOver = flags.once === undefined && (await glance(entity.ref)) === 'finished';
    printer.value(
      await entity.ref.ask(event, { ...options, once: flags.once, by: operatorOf(call) }),
    );
    if (isOver) call.warn(finishedEntity(target));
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
    const isNew = entity !== undefined && (await glance(entity.ref)) === 'missing';
    let warning = entity ? null : await untakenByActor(call);
    try {
      await deliver(event, options);
      if (isNew) warning = await unknownToKind(call, entity.ref.kind);
    } catch (error) {
      if (!isDropped(error)) throw error;
      warning = droppedBy(call, error);
    }
    if (warning) call.warn(warning);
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

function sendToMany(call: Call, options: EntityAskOptions): Promise<void> {
  const { event, target } = call;
  const { type } = fieldsOf(event);
  if (target === '' || typeof type !== 'string') {
    throw new UsageError('with a filter, send takes a KIND and an event with a type');
  }
  const again = options.once === undefined ? '; without --once, a retry sends it again' : '';
  return actOnMany(call, {
    will: `get the event ${preview(type)}${again}`,
    idle: 'dropped the event',
    again:
      options.once === undefined
        ? 'but only for those that lack the event: it had no --once'
        : 'with the same --once',
    on: (handle, key) => wasTaken(handle.deliver(key, event, options)),
  });
}

async function targetOf({ guest, target, options, flags }: Call): Promise<Target> {
  const found = await findTarget(guest, target, options);
  if (found.entity || flags.once === undefined) return found;
  throw new UsageError(`--once is for entities, and ${target} is an actor`);
}
