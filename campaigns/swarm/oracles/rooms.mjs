// A room keeps its state, its children and its subscribers, and is replaced only when finished.
import { BELL_MS } from '../app/rooms.mjs';
import { isAlive, isHarsh, mayLoseRooms } from './excuses.mjs';

/** A delay that is due during a move fires after it. */
const MOVE_MS = 1_000;

export function judgeChats(world) {
  for (const { key, opened, watch, replies, context, next, endedAt } of world.diary.chats) {
    const sizes = watch.states.map(({ size }) => size);
    const find = (rule) =>
      world.find(
        rule,
        `${key}: ${JSON.stringify({ replies, sizes, end: watch.end, context, next })}`,
      );
    if (sizes.some((size, index) => size < sizes[index - 1])) find('a room goes back');
    if (mayLoseRooms(world, opened.at, endedAt)) continue;
    if (replies.includes('not_found') || context?.round !== 'first') {
      find('a room is lost');
      continue;
    }
    const isCurrent = sizes.at(-1) === context.ids.length && watch.states.at(-1).value === 'quiet';
    if (isAlive(watch.node) && (watch.end || !isCurrent)) find('a subscriber of a room is stale');
    world.count(
      context.hasChildren ? 'rooms: moves with children' : 'rooms: moves without children',
      context.hosts.length - 1,
    );
    if (
      context.hasChildren &&
      (context.counted !== context.ids.length || context.rungAt.length !== 1)
    )
      find('a room loses a child');
    if (isHarsh(world, opened.at, endedAt)) continue;
    if (replies.some((size, index) => size !== index + 1)) find('a room replies wrongly');
    const isOffTime = (at) =>
      at < opened.at + BELL_MS - 10 || at > opened.endedAt + BELL_MS + MOVE_MS;
    if (context.rungAt.some(isOffTime)) find("the delay of a room's child changes");
    if (next && (next.round !== 'second' || next.ids.length !== 2))
      find('a finished room is not replaced once');
  }
}
