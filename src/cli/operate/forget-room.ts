/** `forget` of a room. */
import { RoomHandle } from '../../rooms/rooms.ts';
import type { Call } from '../call/call.ts';
import { confirm, RecreatedError } from '../call/confirm.ts';
import { askNode } from '../call/nodes.ts';
import { missingRoom, type RoomTarget } from '../call/room-target.ts';
import { UsageError } from '../terminal/failures.ts';

const NO_ACTOR = -1;

export async function forgetRoom(call: Call, { ref, rooms }: RoomTarget): Promise<void> {
  const { guest, target, options, flags } = call;
  if (flags.purge)
    throw new UsageError(`--purge applies only to entities, and ${target} is a room`);
  // Nodes let any guest delete rooms, so the command enforces `guestsMayManage` itself. It asks the
  // node to stop an actor that does not exist, which needs that option and has no effect.
  await askNode(guest, await RoomHandle.ownerOf(ref, options), ['stop', NO_ACTOR], options);
  // Ignore a failed snapshot, because a room must be deletable even if its state cannot be sent.
  const state = await ref.snapshot(options).catch(() => null);
  if (state === undefined) return call.warn(missingRoom(target));
  await confirm(call, [
    `the room ${target} will be erased permanently`,
    ...(state?.status === 'active' ? ['it is unfinished'] : []),
    ...(state === null ? ['it is not known whether it has finished'] : []),
  ]);
  if (!flags.yes && state?.status === 'done' && (await ref.snapshot(options))?.status === 'active')
    throw new RecreatedError(target);
  await rooms.forget(ref.key, options);
}
