// The kind `holds`, which a careless deploy changes in a way that its stored entity cannot follow.

const DAY_MS = 86_400_000;

/** What the refusal must name for each mistake. */
export const CAUSES = {
  state: /'waiting'.*migrate/,
  delay: /'patience'.*migrate/,
  order: /'first' and 'second' have changed places/,
  field: /the new field 'limits\.daily'/,
  part: /without the new part 'mail'.*minorVersion: 1/,
};

export function holdsOf({ xstate: { setup }, defineKind, sequence, step }, mistake, isMade) {
  const has = (name) => isMade && mistake === name;
  if (mistake === 'part') {
    const parts = sequence().sleep('wait', DAY_MS);
    return defineKind({
      name: 'holds',
      machine: (isMade ? parts.step('mail', () => {}) : parts).done(),
    });
  }
  const [state, delay] = [has('state') ? 'held' : 'waiting', has('delay') ? 'ttl' : 'patience'];
  const [a, b] = has('order') ? ['second', 'first'] : ['first', 'second'];
  const work = step(async () => {});
  const machine = setup({ actors: { work }, delays: { [delay]: DAY_MS } }).createMachine({
    context: { limits: { single: 1, ...(has('field') && { daily: 2 }) } },
    initial: a,
    states: {
      [a]: { invoke: { id: a, src: 'work', onDone: state } },
      [state]: { after: { [delay]: b } },
      [b]: { invoke: { id: b, src: 'work', onDone: 'over' } },
      over: { type: 'final' },
    },
  });
  return defineKind({ name: 'holds', machine });
}
