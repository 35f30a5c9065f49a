// What kinds of `defineKind` add to a run: a history, two feeds, an index, sorts, and posts.
//
// Each step emits its number in the diary, so an entry names the step that it stands for.

/** Every program has the first feed. Only some have the second one, as during a long deploy. */
export const [STEADY, LATE] = ['steady', 'late'];
/**
 * The index fields are the low bits of the number of the last step. So two computations of one
 * event nearly always differ in a field, even if they lead to the same state.
 */
export const INDEX = Object.fromEntries(
  [0, 1, 2, 3, 4, 5, 6, 7].map((bit) => [`bit${bit}`, ({ context }) => (context.step >> bit) % 2]),
);

/** The values have ties, both signs and fractions, and leave some entities out. */
const rank = ({ context: { step } }) => (step % 11 === 0 ? null : (step % 7) / 2 - 1);
export const SORT = { all: { by: rank }, byBit: { by: rank, within: 'bit0' } };

/** This node takes its entries in batches, and competes with nodes that take them one by one. */
const BATCHING_NODE = 'n1';

/** Releases without sorts lack `ifExists` and `descending`, too. */
export function hasSorts({ defineKind, xstate }) {
  try {
    return Boolean(defineKind({ name: 'probe', machine: xstate.createMachine({}), sort: {} }));
  } catch {
    return false;
  }
}

/** Bounds the paging, in case a bug never returns a last page. */
const MAX_PAGES = 1_000;

/**
 * Makes kinds of half of the designs in the store of the cluster. It draws from a `random` of its
 * own, so a seed has the same calls and faults for a release that has no kinds.
 */
export function withKinds(plan, random) {
  const designs = plan.designs.map((design) => {
    if (design.hasOwnStore || random.float() < 0.5) return design;
    const others = design.servedBy.slice(1).filter(() => random.float() < 0.3);
    return { ...design, isKind: true, lateOn: [design.servedBy[0], ...others] };
  });
  const calls = plan.calls.map((call) => {
    const { isKind } = designs.find(({ name }) => call.entity.startsWith(`${name}/`));
    return isKind && call.how === 'send' && random.float() < 0.3 ? { ...call, how: 'post' } : call;
  });
  return { ...plan, designs, calls };
}

export function kindOf(chartmesh, design, node, machine) {
  const { name, idleMs, forgetAfterMs, lateOn } = design;
  return chartmesh.defineKind({
    name,
    machine,
    input: (key) => ({ key }),
    idleMs,
    forgetAfterMs,
    history: { keepMs: Number.POSITIVE_INFINITY },
    feeds: feedsOn(node, lateOn),
    index: INDEX,
    ...(hasSorts(chartmesh) && { sort: SORT }),
  });
}

function feedsOn(node, lateOn) {
  return lateOn.includes(node) ? [STEADY, LATE] : [STEADY];
}

/**
 * Starts the consumers of the feeds. Handling some entries is slow, so that the nodes compete for
 * them, and some throw in their first attempt.
 */
export function consume(served, { name, lateOn }, node, clock) {
  for (const feed of feedsOn(node, lateOn)) {
    const failed = new Set();
    const handle = async (entry, tx) => {
      const fed = { feed, entity: `${name}/${entry.key}`, ...shortEntry(entry) };
      await tx.query('insert into fed', [{ ...fed, stored: entry.context.step }]);
      if (entry.seq > 50) return;
      if (fed.step % 5 === 0) await new Promise((resolve) => clock.setTimeout(resolve, 15));
      if (fed.step % 23 !== 0 || failed.has(fed.step)) return;
      failed.add(fed.step);
      throw new Error('the handler fails once');
    };
    const isBatched = node === BATCHING_NODE && consumeBatches(served, feed, handle);
    if (!isBatched) served.feed(feed, handle);
  }
}

/** Returns false in a release without the option `batch`. */
function consumeBatches(served, feed, handle) {
  const handleAll = async (entries, tx) => {
    for (const entry of entries) await handle(entry, tx);
  };
  try {
    return Boolean(served.feed(feed, handleAll, { batch: 7 }));
  } catch (error) {
    if (!error.message.includes('the options of feed()')) throw error;
    return false;
  }
}

function shortEntry({ seq, by, from, to, emitted }) {
  return { seq, by, from, to, step: emitted[0]?.step };
}

export async function wholeHistory(ref) {
  const entries = await allPages((last) => ref.history({ after: last?.seq, limit: 1_000 }));
  return entries.map(shortEntry);
}

export async function listedKeys(kind, filter) {
  // Short first pages put cursors to use, and longer ones keep a burst of entities cheap.
  const listed = await allPages((last, pages) =>
    kind.list({ ...filter, after: last?.cursor ?? last?.key, limit: pages < 2 ? 2 : 1_000 }),
  );
  return listed.map(({ key }) => key);
}

export async function allPages(pageAfter) {
  const all = [];
  for (let pages = 0; pages < MAX_PAGES; pages += 1) {
    const page = await pageAfter(all.at(-1), pages);
    if (page.length === 0) break;
    all.push(...page);
  }
  return all;
}
