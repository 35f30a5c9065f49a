// A subscriber receives each message of a topic in order, or is told of a gap. Each node knows
// which other nodes are available.
import { groupBy } from '../lists.mjs';
import { isAlive, isHarsh } from './excuses.mjs';
import { timeOf } from './names.mjs';

const JOIN_MS = 5_000;
const SPREAD_MS = 100;

export function judgeTopics(world) {
  const { nodes, published } = world.diary;
  for (const subscriber of nodes) {
    const { name, messages, gaps } = subscriber;
    world.count('topics: deliveries', messages.length);
    world.count('topics: gaps', gaps.length);
    for (const numbers of groupBy(messages, (number) => published[number].node).values())
      if (numbers.some((number, index) => number <= numbers[index - 1]))
        world.find('a topic is out of order', `${name}: ${numbers}`);
    for (const [number, { node, at }] of published.entries()) {
      if (!isAlive(subscriber) || messages.includes(number)) continue;
      const metAt = Math.max(node.startedAt, subscriber.startedAt) + JOIN_MS;
      const detail = `${number} of ${node.name} at ${name}`;
      if (at > metAt && !isHarsh(world, at, at + SPREAD_MS + world.latencyMs))
        world.find('a message is lost without a fault', detail);
      // No gap can report a process that has ended before it reached the subscriber.
      const hasMet = isAlive(node) || (node.leftAt > metAt && !isHarsh(world, metAt, metAt));
      if (hasMet && !gaps.some((gap) => gap.from === node.name && gap.at >= at))
        world.find('a message is lost without a gap', detail);
    }
  }
}

export function judgeAvailability(world) {
  const now = world.now();
  if (!world.api.available || isHarsh(world, now, now)) return;
  // A change has to travel to the observer.
  const spreadMs = SPREAD_MS + world.latencyMs;
  const settled = [...world.nodes.values()].filter(({ startedAt }) => startedAt + JOIN_MS < now);
  for (const observer of settled.filter(isAlive)) {
    for (const node of settled.filter((each) => each !== observer)) {
      const listed = observer.available.find(({ name }) => name === node.name);
      const find = (rule) => world.find(rule, `${node.name} at ${observer.name} at ${timeOf(now)}`);
      if (listed && node.leftAt + spreadMs < now) find('a leaving node is available');
      if (!listed && isAlive(node)) find('a healthy node is unavailable');
      if (
        listed &&
        listed.metadata?.label !== node.label &&
        (node.labelledAt ?? 0) + spreadMs < now
      )
        find('metadata is stale');
    }
  }
}
