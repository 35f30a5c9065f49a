// A click runs once, a page shows only views that its room has had, and presence is right.
import { isDeepStrictEqual } from 'node:util';
import { viewOf } from '../app/rooms.mjs';
import { isHarsh, mayLoseRooms } from './excuses.mjs';

export function judgeVisits(world) {
  for (const visit of world.diary.visits) {
    const { key, opened, pages, context, endedAt } = visit;
    const find = (rule, detail) =>
      world.find(rule, `${key}: ${JSON.stringify({ detail, context })}`);
    for (const page of pages) judgeViews(visit, page, find);
    if (mayLoseRooms(world, opened.at, endedAt)) continue;
    if (!context) {
      find('a room is lost');
      continue;
    }
    world.count('rooms: moves with pages', Math.max(0, context.hosts.length - 1));
    for (const { tag, value, isAcknowledged, delivered } of pages.flatMap(({ clicks }) => clicks)) {
      if (isAcknowledged && context.ids[value - 1] !== tag)
        find('a click has a wrong answer', [tag, value]);
      if (delivered === 'no' && context.ids.includes(tag)) find('a refused click has run', tag);
    }
    const shown = pages[0].views.at(-1)?.ids;
    if (!isDeepStrictEqual(shown, context.ids)) find('a page is stale', shown);
    if (!context.hasPresence || isHarsh(world, opened.at, endedAt)) continue;
    world.count('pages: rooms whose presence was checked');
    if (`${context.online}` !== 'ann' || `${context.left}` !== 'bob') find('presence is wrong');
  }
}

/** Checks the views that a page has shown. These rules hold under any fault. */
function judgeViews({ largeView }, { user, views }, find) {
  for (const [index, view] of views.entries()) {
    const { ids } = view;
    if (new Set(ids).size < ids.length) find('a click runs twice', ids);
    if (views[index - 1]?.ids.some((id, at) => id !== ids[at])) find('a page goes back', ids);
    if (!isDeepStrictEqual(view, viewOf({ ids, largeView }, user)))
      find('a page has a wrong view', view);
  }
}
