// Two pages click in an exposed room. Ann stays, and Bob closes his tab after his clicks.
import { times } from '../lists.mjs';
import { roomCalls } from './chats.mjs';
import { proxyFetch } from './proxy.mjs';
import { request } from './request.mjs';

const CLICKS = 5;
/** Longer than the 20 s for which the callers of a stopped handler stay online. */
const STAY_MS = 28_000;

export function visit(world, { number, count, options }) {
  return Promise.all(times(count, (index) => visitRoom(world, `table${number}-${index}`, options)));
}

async function visitRoom(world, key, { presence = false, largeView = false, lostAnswers }) {
  const room = roomCalls(world, key);
  const opened = await room.open({ hasPresence: presence, largeView });
  if (!opened.isAcknowledged) return;
  const pages = ['ann', 'bob'].map((user) => openPage(world, key, user, lostAnswers));
  const [ann, bob] = pages;
  await Promise.all(pages.map((page) => page.clickAll()));
  bob.close();
  await world.sleep(STAY_MS);
  const context = await room.read();
  ann.close();
  world.diary.visits.push({ key, opened, pages, largeView, context, endedAt: world.now() });
}

function openPage(world, key, user, losesAnswers) {
  const { chartmesh, plan, sim } = world;
  const random = chartmesh.seededRandom(plan.seed).fork(`${key} ${user}`);
  const client = chartmesh.connect('http://localhost', {
    fetch: proxyFetch(world, random.fork('proxy'), losesAnswers),
    headers: () => ({ user }),
    clock: sim.clock,
    random: random.fork('client'),
  });
  const table = client.entity('rooms', key);
  const [views, clicks] = [[], []];
  const subscription = table.subscribe(({ context }) => context && views.push(context));
  async function clickAll() {
    for (const id of times(CLICKS, (index) => `${user}${index}`)) {
      await world.sleep(Math.floor(random.float() * 4) * 2_500);
      const fields = { type: 'click', kind: 'rooms', key, tag: id };
      clicks.push(await request(world, fields, () => table.ask({ type: 'add', id })));
    }
  }
  return { user, views, clicks, clickAll, close: () => subscription.unsubscribe() };
}
