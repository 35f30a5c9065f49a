// The operations on limits, topics and metadata.
import { request } from './request.mjs';

export const UNKNOWN_LIMIT = /uses the limit|chosen/;

export async function pause(world, { limit, forMs, options: { isTimed } }) {
  const limits = world.chartmesh.limits(world.api.cluster);
  const fields = { kind: 'limits', key: limit, until: world.now() + forMs, resumedAt: Infinity };
  const paused = await request(world, { ...fields, type: 'pause' }, () =>
    limits.pause(limit, isTimed ? { ms: forMs } : {}),
  );
  await world.sleep(forMs);
  for (let tries = 0; !isTimed && tries < 20; tries += 1) {
    const { reason } = await request(world, { ...fields, type: 'resume' }, () =>
      limits.resume(limit),
    );
    if (!reason || UNKNOWN_LIMIT.test(reason)) break;
    await world.sleep(5_000);
  }
  paused.resumedAt = world.now();
}

/** Publishes messages to a topic. The value of each is its index in `diary.published`. */
export function publish(world, operation) {
  return repeat(world, operation, (node) => {
    const number = world.diary.published.push({ node, at: world.now() }) - 1;
    world.log(`${node.name} publishes ${number}`);
    node.cluster.topic('news').publish(number);
  });
}

export function setMetadata(world, operation) {
  return repeat(world, operation, (node, index) => {
    Object.assign(node, { label: `${operation.number}.${index}`, labelledAt: world.now() });
    world.log(`${node.name} sets its label to ${node.label}`);
    node.cluster.setMetadata({ label: node.label });
  });
}

async function repeat(world, operation, act) {
  for (let index = 0; index < operation.count; index += 1) {
    act(world.callerOf(operation), index);
    if (operation.gapMs > 0) await world.sleep(operation.gapMs);
  }
}
