/**
 * Changes to the machine of an order, with an entity in each state and work in progress. For each
 * change, the report of `check` is compared with what the next process does.
 */
import { afterAll, beforeAll, expect, test } from 'vitest';
import {
  type AnyActorLogic,
  type AnyStateMachine,
  assign,
  createMachine,
  fromPromise,
} from 'xstate';
import { invocationKey, type Migrations, type Report } from '../../../src/durable/index.ts';
import { fieldsOf } from '../../../src/fields.ts';
import { step } from '../../../src/machine.ts';
import { Deploy, haltingIn, kindOf, linesOf } from './deploy.ts';

/** For each entity, the events that lead to its state. Each key is named after that state. */
const WAYS = {
  open: [],
  nudged: ['wait'],
  charging: ['pay'],
  billing: ['bill'],
  packing: ['pack'],
  paused: ['pack', 'next', 'pause'],
  closed: ['close'],
  mailing: ['mail'],
};
type Key = keyof typeof WAYS;
const KEYS = Object.keys(WAYS) as Key[];

/** Where each entity ends when nothing has changed, all work succeeds, and `paused` resumes. */
const ENDS: Record<Key, string> = {
  open: 'expired',
  nudged: 'nudged',
  charging: 'paid',
  billing: 'paid',
  packing: 'paid',
  paused: 'work.shipping',
  closed: 'closed',
  mailing: 'mailing',
};

const ORDER = {
  id: 'order',
  open: 'open',
  patience: 'patience' as string | number | null,
  charging: 'charging',
  charge: 'charge' as string | null,
  chargeId: undefined as string | undefined,
  chargeAs: 'promise' as 'promise' | 'step' | 'machine' | 'inline',
  bill: 'bill',
  work: 'work',
  shipping: 'shipping',
  back: 'back' as string | null,
  packer: 'packer',
  taping: 'taping',
  closed: 'closed',
  mail: 'mail',
  fields: {} as object,
  /** Further parts of these states. */
  inCharging: {} as object,
  inNudged: {} as object,
  invokedFirst: [] as object[],
  states: {} as object,
};
type Shape = Partial<typeof ORDER>;

/** The keys of invocations with their inputs, in the order of their starts. */
const runs: { readonly key: string; readonly input: unknown }[] = [];

/** In the first process no work ends. */
function orderOf(shape: Shape, isFirst: boolean): AnyStateMachine {
  const s = { ...ORDER, ...shape };
  const run = (key: string | undefined, input: unknown) => {
    runs.push({ key: key ?? '', input });
    return isFirst ? new Promise(() => {}) : Promise.resolve();
  };
  const promise = fromPromise(({ self, input }) => run(invocationKey(self), input));
  const asStep = step(({ key, input }) => run(key, input));
  const sorts = { promise, inline: promise, step: asStep, machine: createMachine({}) };
  const packer = createMachine(
    {
      initial: s.taping,
      states: { [s.taping]: { after: { tape: 'packed' } }, packed: { type: 'final' } },
    },
    { delays: { tape: 30_000 } },
  );
  const actors: Record<string, AnyActorLogic> = {
    [s.charge ?? 'charge']: sorts[s.chargeAs],
    [s.bill]: asStep,
    [s.packer]: packer,
    audit: promise,
    auditStep: asStep,
  };
  const src = s.chargeAs === 'inline' ? promise : s.charge;
  const charge = { src, id: s.chargeId, input: { cents: 5 }, onDone: 'paid' };
  const config: object = {
    id: s.id,
    context: ({ input }: { input: { key: string } }) => ({ key: input.key, ...s.fields }),
    initial: s.open,
    on: { look: { actions: () => {} } },
    states: {
      [s.open]: {
        after: s.patience === null ? {} : { [s.patience]: 'expired' },
        on: {
          wait: 'nudged',
          pay: s.charging,
          bill: 'billing',
          pack: s.work,
          mail: 'mailing',
          close: s.closed,
        },
      },
      // This delay has fired before the deploy, and has not left its state.
      nudged: { after: { nudge: { actions: assign({ isNudged: true }) } }, ...s.inNudged },
      [s.charging]: { invoke: [...s.invokedFirst, ...(s.charge ? [charge] : [])], ...s.inCharging },
      billing: { invoke: { src: s.bill, input: { cents: 7 }, onDone: 'paid' } },
      [s.work]: {
        initial: 'packing',
        on: { pause: 'paused' },
        states: {
          packing: { invoke: { src: s.packer, onDone: '#paid' }, on: { next: s.shipping } },
          [s.shipping]: {},
          ...(s.back && { [s.back]: { type: 'history' } }),
        },
      },
      paused: { on: { resume: s.back ? `${s.work}.${s.back}` : 'paid' } },
      mailing: { entry: s.mail },
      paid: { id: 'paid' },
      expired: {},
      audited: {},
      [s.closed]: { type: 'final' },
      ...s.states,
    },
  };
  const delays = { patience: 30_000, limit: 30_000, nudge: 10, later: 5_000 };
  return createMachine(config, { actors, delays, actions: { [s.mail]: () => {} } });
}

interface Change {
  readonly what: string;
  readonly before?: Shape;
  readonly after: Shape;
  readonly migrate?: Migrations[number];
  /** The expected findings and warnings of `check`. */
  readonly says?: readonly string[];
  /** Where the entities that do not halt end, if not as in `ENDS`. */
  readonly ends?: Partial<Record<Key, string>>;
}

const AUDIT = { src: 'audit', onDone: 'audited' };
const LATER = { after: { nudge: {}, later: 'expired' } };

const CHANGES: readonly Change[] = [
  { what: 'nothing', after: {} },
  { what: 'a new state', after: { states: { refunded: {} } } },
  { what: 'another id of the machine', after: { id: 'purchase' } },
  { what: 'an id for an invocation', after: { chargeId: 'card' } },
  { what: 'another id of an invocation', before: { chargeId: 'a' }, after: { chargeId: 'b' } },
  { what: 'a promise becomes a step', after: { chargeAs: 'step' } },
  { what: 'a step becomes a promise', before: { chargeAs: 'step' }, after: {} },
  { what: 'a state is renamed', after: { open: 'unpaid' }, says: ['unknown_state open: open'] },
  {
    what: 'a state with a delay is renamed, and migrated',
    after: { open: 'unpaid' },
    migrate: { states: { open: 'unpaid' } },
  },
  {
    what: 'a state with an invocation is renamed, and migrated',
    after: { charging: 'paying' },
    migrate: { states: { charging: 'paying' } },
  },
  {
    what: 'the same by a function',
    after: { charging: 'paying' },
    migrate: ({ value, context }) => ({ value: value === 'charging' ? 'paying' : value, context }),
  },
  {
    what: 'two states swap their names',
    after: { open: 'charging', charging: 'open' },
    migrate: { states: { open: 'charging', charging: 'open' } },
  },
  {
    what: 'a state with inline logic is renamed, and migrated',
    before: { chargeAs: 'inline' },
    after: { chargeAs: 'inline', charging: 'paying' },
    migrate: { states: { charging: 'paying' } },
  },
  {
    what: 'a final state is renamed',
    after: { closed: 'over' },
    says: ['unknown_state closed: closed'],
  },
  {
    what: 'a state gets inner states',
    after: { inNudged: { initial: 'once', states: { once: {} } } },
    ends: { nudged: 'nudged.once' },
  },
  {
    what: 'a state becomes final',
    after: { states: { mailing: { type: 'final' } } },
    says: ['not_finished mailing: mailing'],
  },
  {
    what: 'a remembered state is renamed',
    after: { shipping: 'delivering' },
    says: ['unknown_state work.shipping: paused'],
  },
  {
    what: 'a remembered state is renamed, and migrated',
    after: { shipping: 'delivering' },
    migrate: { states: { 'work.shipping': 'work.delivering' } },
    ends: { paused: 'work.delivering' },
  },
  {
    what: 'the state around a history is renamed',
    after: { work: 'depot' },
    says: ['unknown_state work: packing', 'unknown_state work: paused'],
  },
  {
    what: 'the state around a history is renamed, and migrated',
    after: { work: 'depot' },
    migrate: { states: { work: 'depot' } },
    ends: { paused: 'depot.shipping' },
  },
  { what: 'a history state is renamed', after: { back: 'again' } },
  {
    what: 'a history state is removed',
    after: { back: null },
    says: ['dropped work.back: paused'],
    ends: { paused: 'paid' },
  },
  {
    what: 'a delay is renamed',
    after: { patience: 'limit' },
    says: ['unknown_delay patience: open'],
  },
  {
    what: 'a delay is renamed, and migrated',
    after: { patience: 'limit' },
    migrate: { delays: { patience: 'limit' } },
  },
  {
    what: 'a number gets a name, and is migrated',
    before: { patience: 30_000.5 },
    after: {},
    migrate: { delays: { 30000.5: 'patience' } },
  },
  { what: 'a delay is removed', after: { patience: null }, says: ['unknown_delay patience: open'] },
  {
    what: 'a delay is removed, and dropped',
    after: { patience: null },
    migrate: { delays: { patience: null } },
    ends: { open: 'open' },
  },
  { what: 'a new delay', after: { inNudged: LATER }, says: ['not_started later: nudged'] },
  {
    what: 'a new delay is started',
    after: { inNudged: LATER },
    migrate: { start: { delays: ['later'] } },
    ends: { nudged: 'expired' },
  },
  {
    what: 'a delay that has fired is not started again',
    after: { inNudged: { after: { nudge: 'expired' } } },
    migrate: { start: { delays: ['nudge'] } },
  },
  {
    what: 'an actor is renamed',
    after: { charge: 'card' },
    says: ['unknown_actor charge: charging'],
  },
  {
    what: 'an actor is renamed, and migrated',
    after: { charge: 'card' },
    migrate: { actors: { charge: 'card' } },
  },
  { what: 'a step is renamed', after: { bill: 'invoice' }, says: ['unknown_actor bill: billing'] },
  {
    what: 'a step is renamed, and migrated',
    after: { bill: 'invoice' },
    migrate: { actors: { bill: 'invoice' } },
  },
  {
    what: 'an invocation is removed, while its actor stays',
    after: { charge: null },
    says: ['unknown_actor charge: charging'],
  },
  {
    what: 'an invocation is removed, and dropped',
    after: { charge: null },
    migrate: { actors: { charge: null } },
    ends: { charging: 'charging' },
  },
  {
    what: 'another actor takes the place of an invocation',
    after: { charge: null, invokedFirst: [AUDIT] },
    says: ['unknown_actor charge: charging'],
  },
  {
    what: 'a new invocation comes before the old one',
    after: { invokedFirst: [AUDIT] },
    says: ['not_started audit: charging'],
  },
  {
    what: 'a new invocation',
    after: { inNudged: { invoke: AUDIT } },
    says: ['not_started audit: nudged'],
  },
  {
    what: 'a new invocation is started',
    after: { inNudged: { invoke: AUDIT } },
    migrate: { start: { actors: ['audit'] } },
    ends: { nudged: 'audited' },
  },
  {
    what: 'a new step is started',
    after: { inNudged: { invoke: { ...AUDIT, src: 'auditStep' } } },
    migrate: { start: { actors: ['auditStep'] } },
    ends: { nudged: 'audited' },
  },
  {
    what: 'the input of a started invocation throws',
    after: { inNudged: { invoke: { ...AUDIT, input: () => JSON.parse('') } } },
    migrate: { start: { actors: ['audit'] } },
    says: ['threw 1: nudged'],
  },
  {
    what: 'a promise becomes a machine',
    after: { chargeAs: 'machine' },
    says: ['unknown_actor charge: charging'],
  },
  {
    what: 'a state of a child is renamed',
    after: { taping: 'sealing' },
    says: ['unknown_state taping: packing'],
  },
  {
    what: 'a child and its state are renamed, and migrated',
    after: { packer: 'boxer', taping: 'sealing' },
    migrate: {
      actors: { packer: 'boxer' },
      children: { boxer: { states: { taping: 'sealing' } } },
    },
  },
  {
    what: 'an action that has yet to run is renamed',
    after: { mail: 'notify' },
    says: ['unknown_action mail: mailing'],
  },
  {
    what: 'a new field is migrated',
    after: { fields: { currency: 'EUR' } },
    migrate: { context: (old: object) => ({ ...old, currency: 'EUR' }) },
  },
  {
    what: 'a migration throws for some',
    after: {},
    migrate: { context: (old: { key: string }) => (old.key === 'open' ? JSON.parse('') : old) },
    says: ['threw 1: open'],
  },
  {
    what: 'a migration returns nothing',
    after: {},
    migrate: { inputs: { charge: () => {} } },
    says: ['threw 1: charging'],
  },
];

const deploy = new Deploy();
const names = CHANGES.map((_, at) => `k${at}`);
const reports: Report[] = [];
const unreadable: Key[][] = [];
let firstRuns: typeof runs = [];

beforeAll(async () => {
  const { sim } = deploy;
  const everywhere = (work: (name: string, at: number) => Promise<unknown>) =>
    sim.settle(Promise.all(names.map(work)));
  await deploy.serve(...CHANGES.map((c, at) => kindOf(`k${at}`, orderOf(c.before ?? {}, true))));
  const lead = (name: string, key: Key) => deploy.tell(name, key, ['look', ...WAYS[key]]);
  const early = KEYS.filter((key) => key !== 'mailing');
  await everywhere((name) => Promise.all(early.map((key) => lead(name, key))));
  await sim.advance(200);
  // The process dies before a record says that this action has run.
  await everywhere((name) => deploy.tell(name, 'mailing', WAYS.mailing));
  deploy.kill();

  const kinds = CHANGES.map(({ after, migrate }, at) =>
    kindOf(`k${at}`, orderOf(after, false), migrate && { 1: migrate }),
  );
  firstRuns = runs.splice(0);
  for (const kind of kinds) reports.push(await deploy.check(kind));
  expect(runs).toEqual([]);

  await deploy.serve(...kinds);
  await everywhere(async (name, at) => {
    const flags = await Promise.all(KEYS.map((key) => deploy.isUnreadable(name, key)));
    unreadable[at] = KEYS.filter((_, place) => flags[place]).sort();
    await deploy.tell(name, 'paused', ['resume']).catch(() => {});
  });
  await sim.advance(25_000);
});

afterAll(() => deploy.sim.dispose());

function pathOf(value: unknown): string {
  const [first] = typeof value === 'string' ? [] : Object.entries(fieldsOf(value));
  return first ? `${first[0]}.${pathOf(first[1])}` : String(value);
}

test.each(CHANGES.map((change, at) => [change.what, change, at] as const))(
  '`check` predicts what happens to stored entities after this change: %s',
  async (_, { says = [], ends }, at) => {
    const [name, report, halted = []] = [`k${at}`, reports[at], unreadable[at]];
    expect(report && linesOf(report)).toEqual(says);
    expect(report && haltingIn(report)).toEqual(halted);
    expect(report).toMatchObject({ ok: halted.length === 0, total: 8 });

    for (const key of KEYS) {
      const ranNow = runs.filter((run) => run.key.startsWith(`${name}/${key}/`));
      const told = deploy.told.filter((text) => text.startsWith(`entity.halted ${name}/${key}:`));
      expect(told).toHaveLength(halted.includes(key) ? 1 : 0);
      if (halted.includes(key)) expect(ranNow).toEqual([]);
      else expect(pathOf((await deploy.state(name, key)).value)).toBe(ends?.[key] ?? ENDS[key]);
      // Work that was under way resumes with its key and its input.
      if (key === 'nudged') continue;
      for (const run of ranNow) expect(firstRuns).toContainEqual(run);
    }
  },
);

test('a finding of `check` names the count, the state and the missing part, and suggests a migration', () => {
  const about = (what: string) =>
    reports[CHANGES.findIndex((each) => each.what === what)]?.findings;
  expect(about('an invocation is removed, while its actor stays')).toEqual([
    {
      reason: 'unknown_actor',
      name: 'charge',
      count: 1,
      keys: ['charging'],
      text: '1 in `charging` waits for an invocation of `charge` that is gone',
      remedy:
        "give its invoke the stored id, use `states` to map the old state to the state of that invoke, or raise version to 2, with migrate: { 1: { actors: { 'charge': 'NEW_NAME' } } }, or null for NEW_NAME to drop it",
    },
  ]);
  expect(about('a new delay')).toMatchObject([
    { text: '1 in `nudged` will not get the new delay `later`' },
  ]);
});

test('the error of an entity names the part, and the migration that would fix it', () => {
  const name = names[CHANGES.findIndex(({ what }) => what === 'a state of a child is renamed')];
  expect(deploy.told).toContain(
    `entity.halted ${name}/packing: The stored entity cannot be restored: '${name}/packing' does not fit the machine: in the child 'packer', it is in the state 'taping', which is gone: raise version to 2, with migrate: { 1: { children: { 'packer': { states: { 'taping': 'NEW_PATH' } } } } }`,
  );
});
