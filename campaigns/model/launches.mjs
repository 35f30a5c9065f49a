// Baskets that each start one child entity, a parcel. Some start it in the transition that also
// stops it, and for others the creation is refused until its cause is fixed. At the end an operator
// follows the runbook, and resends all dead letters. rules/launches.mjs judges what was booked.
import { providerOf } from './provider.mjs';

const BASKETS = 12;
/** The ways of starting after which a parcel with `cancel: null` must exist in the end. */
export const DETACHED = ['final', 'always', 'stopped', 'hasty', 'halting'];
/** The ways of starting in which the work never begins, which the node must report. */
export const DROPPED = ['attached', 'step'];
export const AWAITED = ['halting', 'handling'];
const WAYS = [...DETACHED, ...DROPPED, 'halting', 'handling', 'handling'];
const OBSTACLES = [null, 'bug', 'taken'];

function plan({ pick, createdAt, anyTime, atFaults }) {
  return Array.from({ length: BASKETS }, (_, index) => {
    const key = `b${index}`;
    const [way, obstacle] = [pick(WAYS), pick(OBSTACLES)];
    const at = pick([createdAt, pick(atFaults())]);
    const isInitial = pick([true, false]);
    return [
      ...(obstacle === 'taken' ? [{ key, at: createdAt - 1_000, how: 'take' }] : []),
      { key, at, how: 'create', input: { key, way, obstacle, isInitial } },
      ...(obstacle ? [{ key, at: anyTime(), how: 'fix' }] : []),
      ...[anyTime(), pick(atFaults())].map((time) => ({ key, at: time, how: 'retry' })),
    ];
  }).flat();
}

function basketMachine({ xstate: { setup, spawnChild, stopChild }, runEntity }, book) {
  const input = ({ context }) => ({ key: context.key, input: context });
  const spawn = (src) => spawnChild(src, { id: 'parcel', input });
  const invoke = { id: 'parcel', src: 'detached', input, onDone: 'over' };
  const ways = {
    final: { type: 'final', entry: spawn('detached') },
    always: { entry: spawn('detached'), always: 'over' },
    stopped: { entry: [spawn('detached'), stopChild('parcel')] },
    hasty: { invoke, after: { 0: 'over' } },
    halting: { invoke },
    handling: { invoke: { ...invoke, onError: 'refused' } },
    attached: { type: 'final', entry: spawn('attached') },
    step: {
      type: 'final',
      entry: spawnChild('book', { input: ({ context }) => ({ subject: context.key }) }),
    },
  };
  const choose = (isInitial) =>
    Object.keys(ways).map((way) => ({
      guard: ({ context }) => context.way === way && context.isInitial === isInitial,
      target: way,
    }));
  return setup({
    actors: {
      detached: runEntity('parcels', { cancel: null }),
      attached: runEntity('parcels', { cancel: { type: 'cancel' } }),
      book,
    },
  }).createMachine({
    context: ({ input: given }) => given,
    initial: 'open',
    states: {
      open: { always: choose(true), after: { 5: choose(false) } },
      ...ways,
      refused: {},
      over: { type: 'final' },
    },
  });
}

function parcelMachine({ xstate: { setup } }, book, { fixed }) {
  return setup({ actors: { book } }).createMachine({
    context: ({ input }) => {
      if (input.obstacle === 'bug' && !fixed.has(input.key)) throw new Error('a bug in the parcel');
      return input;
    },
    initial: 'booking',
    states: {
      booking: {
        invoke: {
          src: 'book',
          input: ({ context }) => ({ subject: context.key }),
          onDone: 'booked',
          onError: 'booked',
        },
      },
      booked: { type: 'final' },
    },
  });
}

function kinds(chartmesh, clock, diary) {
  const book = chartmesh.step(providerOf(clock, diary), { atMostOnce: true });
  const machines = {
    baskets: basketMachine(chartmesh, book),
    parcels: parcelMachine(chartmesh, book, diary.composed),
  };
  return Object.entries(machines).map(([name, machine]) =>
    chartmesh.defineKind({ name, machine, idleMs: 500 }),
  );
}

/**
 * Removes the bug, and forgets an unrelated parcel that occupies the basket's key. That parcel
 * stays if the basket does not await its own, because `forget` would delete the dead letter too.
 */
async function fix({ baskets, parcels }, key, { fixed }) {
  fixed.add(key);
  if (!AWAITED.includes((await baskets.get(key).snapshot())?.context.way)) return;
  const parcel = await parcels.get(key).snapshot();
  if (parcel !== undefined && parcel.parent === undefined) await parcels.forget(key);
}

function call({ baskets, parcels }, { key, how, input }, { composed }) {
  if (how === 'create') return baskets.create(key, input);
  if (how === 'take') return parcels.create(key, { key: `stranger of ${key}` });
  return how === 'fix' ? fix({ baskets, parcels }, key, composed) : baskets.retry(key);
}

async function read(sim, { baskets, parcels }, { composed }, keys) {
  const forAll = (act) => sim.settle(Promise.all(keys.map(act)));
  await forAll((key) => fix({ baskets, parcels }, key, composed));
  const letters = await sim.settle(parcels.deadLetters());
  await forAll((key) => parcels.resend({ key }));
  // A retry that fails leaves its basket halted, which the rules report.
  await forAll((key) => baskets.retry(key).catch(() => {}));
  await sim.advance(20_000);
  await forAll(async (key) => {
    const [basket, parcel] = [await baskets.get(key).snapshot(), await parcels.get(key).snapshot()];
    const hadLetter = letters.some((letter) => letter.key === key);
    if (parcel && parcel.parent === undefined) await parcels.discard({ key });
    if (basket) composed.baskets.push({ key, basket, parcel, hadLetter });
  });
}

export const launches = { plan, kinds, call, read };
