// Records the calls and subscriptions of users in the diary.

/** Never rejects. The entry has the `value` of a success, or the `reason` of a failure. */
export async function request(world, fields, send) {
  const entry = { node: world.api, ...fields, at: world.now(), endedAt: Infinity };
  const name = `${entry.type}${entry.inbox ? ' (inbox)' : ''} ${entry.kind}/${entry.key ?? ''}`;
  world.diary.requests.push(entry);
  world.log(`${entry.node.name} requests ${name}`);
  try {
    Object.assign(entry, { value: await send(), isAcknowledged: true });
    world.count(`acknowledged: ${entry.type}`);
  } catch ({ reason, code, delivered, message }) {
    Object.assign(entry, { reason: reason ?? code ?? message, delivered, message });
  }
  entry.endedAt = world.now();
  world.log(`${entry.node.name} hears ${name}: ${entry.message ?? 'ok'}`);
  return entry;
}

export function follow(node, ref) {
  const watch = { node, key: ref.key, states: [] };
  watch.subscription = ref.snapshots$.subscribe({
    next: ({ value, context }) => watch.states.push({ value, size: context?.ids?.length }),
    error: ({ reason }) => Object.assign(watch, { end: reason }),
    complete: () => Object.assign(watch, { end: 'complete' }),
  });
  return watch;
}
