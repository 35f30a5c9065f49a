// Records the events, topic messages and gaps that a process receives from its cluster.

export function listen(world, node) {
  const { cluster } = node;
  const has = (type) => world.plan.operations.some((each) => each.type === type);
  cluster.events$.subscribe((event) => recordEvent(world, node.name, event));
  if (has('setMetadata'))
    cluster.availableNodes$.subscribe((available) => Object.assign(node, { available }));
  if (!has('publish')) return;
  const topic = cluster.topic('news');
  topic.messages$.subscribe((number) => node.messages.push(number));
  topic.gaps$.subscribe((id) => {
    node.gaps.push({ from: id.split('@')[0], at: world.now() });
    world.log(`${node.name} has a gap of ${id}`);
  });
}

/** Records an event without its error object, whose stack would keep its entity in memory. */
export function recordEvent(world, nodeName, event) {
  const { type, code = '', entity = '', step, key, retryAt } = event;
  const isRoutine = /^(session|peer|node|health)\./.test(type) || code === 'CHARTMESH_NO_SECRET';
  const message = event.message ?? event.error?.message ?? '';
  world.diary.events.push({
    nodeName,
    type,
    code,
    entity,
    step,
    key,
    retryAt,
    message,
    isRoutine,
    at: world.now(),
  });
  if (!isRoutine) world.log(`${nodeName} reports ${type} ${code} ${entity} ${message}`);
}
