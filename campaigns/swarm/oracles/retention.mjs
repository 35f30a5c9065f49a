// No job is deleted before the retention of its final state is over.

/** For how long the kind keeps a job that has finished in this state. */
export function retentionOf({ options }, state) {
  return options.forgetSoonerMs?.[state] ?? options.forgetAfterMs ?? Infinity;
}

/** Returns a function that judges each write of a node. */
export function deletionJudge(world) {
  // A deletion names the tag of the record that it replaces, so failed writes do not mislead.
  const records = new Map();
  return ({ kind: name, key, was, tag, body, columns, erasesHistory }) => {
    const kind = world.plan.kinds.find((each) => each.name === name);
    if (!kind) return;
    const job = `${name}/${key}`;
    if (body) {
      const { status, state, since } = columns;
      records.set(`${job} ${tag}`, { status, state, since });
    }
    // Of the writes that delete an entity, only an expiry has `erasesHistory`.
    if (body || erasesHistory === undefined) return;
    const { status, state, since } = records.get(`${job} ${was}`) ?? {};
    const ageMs = world.sim.clock.wallNow() - since;
    const option = kind.options.forgetSoonerMs?.[state] ? 'forgetSoonerMs' : 'forgetAfterMs';
    world.count(`jobs: deleted by ${option}`);
    if (status !== 'done' || ageMs < retentionOf(kind, state))
      world.find('a job is deleted before its time', `${job}, after ${ageMs} ms in ${state}`);
  };
}
