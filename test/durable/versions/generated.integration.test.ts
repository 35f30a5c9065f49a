/** Generated machines and changes: `check` predicts exactly what the next process does. */
import { expect, onTestFinished, test } from 'vitest';
import {
  type AnyStateMachine,
  assign,
  createMachine,
  fromPromise,
  matchesState,
  type StateValue,
} from 'xstate';
import { invocationKey } from '../../../src/durable/index.ts';
import { fieldsOf } from '../../../src/fields.ts';
import { step } from '../../../src/machine.ts';
import { type SeededRandom, seededRandom } from '../../../src/testing/index.ts';
import { Deploy, haltingIn, kindOf } from './deploy.ts';

const FIRST_SEED = Number(process.env.SEED ?? 1);
const MACHINES = Number(process.env.MACHINES ?? 40);
const KEYS = ['a', 'b', 'c', 'd', 'e', 'f'];

/** A delay or an invocation. When it ends, the context gets its `mark`. */
interface Work {
  name: string;
  mark: string;
  id?: string | undefined;
  /** It ends before the deploy. */
  readonly isQuick: boolean;
  readonly isStep: boolean;
}

interface State {
  key: string;
  /** The event that leads to this state. */
  readonly way: string;
  readonly isParallel: boolean;
  readonly hasHistory: boolean;
  states: State[];
  delays: Work[];
  actors: Work[];
}

const PARTS = ['delays', 'actors'] as const;

function statesIn(state: State, path: string[] = []): { state: State; path: string[] }[] {
  return [{ state, path }, ...state.states.flatMap((each) => statesIn(each, [...path, each.key]))];
}

class Case {
  readonly name: string;
  readonly root: State;
  readonly changes: string[] = [];
  readonly migration = {
    states: {} as Record<string, string>,
    delays: {} as Record<string, string | null>,
    actors: {} as Record<string, string | null>,
    start: { delays: [] as string[], actors: [] as string[] },
  };
  /** If true, every change comes with its migration. */
  readonly isMended: boolean;
  readonly #random: SeededRandom;
  #id = 'first';
  #names = 0;

  constructor(seed: number) {
    this.name = `seed${seed}`;
    this.#random = seededRandom(seed);
    this.isMended = this.#chance(0.4);
    this.root = this.#state(0);
  }

  #chance = (share: number) => this.#random.float() < share;
  #pick = <T>(all: readonly T[]) => all[Math.floor(this.#random.float() * all.length)];

  #name(prefix: string): string {
    this.#names += 1;
    return `${prefix}${this.#names}`;
  }

  #work(): Work {
    const name = this.#name('w');
    const id = this.#chance(0.3) ? this.#name('id') : undefined;
    return { name, mark: name, id, isQuick: this.#chance(0.3), isStep: this.#chance(0.3) };
  }

  #state(depth: number): State {
    const count = depth === 0 ? 3 : Number(depth < 3 && this.#chance(0.4)) * 2;
    const some = () => [0.5, 0.2].filter(this.#chance).map(() => this.#work());
    const key = this.#name('s');
    return {
      key,
      way: `to ${key}`,
      isParallel: count > 0 && this.#chance(0.25),
      hasHistory: count > 0 && depth > 0 && this.#chance(0.5),
      states: Array.from({ length: count }, () => this.#state(depth + 1)),
      delays: some(),
      actors: some(),
    };
  }

  events(): readonly string[] {
    const ways = statesIn(this.root).slice(1);
    return [0, 1].map(() => this.#pick(ways)?.state.way ?? '');
  }

  /** Changes up to four states, each in one way. */
  change(): void {
    const before = statesIn(this.root);
    const moved: State[] = [];
    for (const { state } of new Set([0, 1, 2, 3].flatMap(() => this.#pick(before) ?? []))) {
      const isMended = this.isMended || this.#chance(0.5);
      const what = this.#pick(['move', 'move', 'rename', 'remove', 'add', 'add', 'id']) ?? '';
      this.changes.push(`${what} ${state.key} ${isMended}`);
      if (what !== 'move') this.#changeWork(state, what, isMended);
      else if (state === this.root) this.#id = 'second';
      else {
        this.#move(state, before);
        if (isMended) moved.push(state);
      }
    }
    for (const { state, path } of statesIn(this.root)) {
      const old = before.find((each) => each.state === state)?.path.join('.');
      if (old && moved.includes(state)) this.migration.states[old] = path.join('.');
    }
  }

  /** Renames the state, or wraps it in a new one. */
  #move(state: State, all: ReturnType<typeof statesIn>): void {
    const parent = all.find((each) => each.state.states.includes(state))?.state;
    if (parent === undefined || this.#chance(0.6)) state.key = this.#name('s');
    else {
      const outer = { ...this.#state(3), states: [state], delays: [], actors: [] };
      parent.states = parent.states.map((each) => (each === state ? outer : each));
    }
  }

  #changeWork(state: State, what: string, isMended: boolean): void {
    const part = what === 'id' ? 'actors' : (this.#pick(PARTS) ?? 'delays');
    const work = this.#pick(state[part]);
    if (what === 'add' || work === undefined) {
      const added = this.#work();
      state[part].unshift(added);
      if (isMended) this.migration.start[part].push(added.name);
    } else if (what === 'id') work.id = work.id ? undefined : this.#name('id');
    else if (what === 'remove') {
      state[part] = state[part].filter((each) => each !== work);
      if (isMended) this.migration[part][work.name] = null;
    } else {
      const name = this.#name('w');
      // Without a migration, renamed work counts as new work.
      if (isMended) this.migration[part][work.name] = name;
      else work.mark = name;
      work.name = name;
    }
  }

  /** `run` gets the key of each invocation. */
  machine(run: (key: string, work: Work) => Promise<unknown>): AnyStateMachine {
    const all = statesIn(this.root);
    const marking = (works: readonly Work[], value: number) =>
      assign(() => Object.fromEntries(works.map(({ mark }) => [mark, value])));
    const ending = ({ mark }: Work) => ({
      actions: assign(({ context }) => ({ [mark]: (context[mark] ?? 0) + 1 })),
    });
    const configOf = ({ delays, actors, states, isParallel, hasHistory }: State): object => ({
      ...(isParallel ? { type: 'parallel' } : { initial: states[0]?.key }),
      entry: marking([...delays, ...actors], 0),
      after: Object.fromEntries(delays.map((work) => [work.name, ending(work)])),
      invoke: actors.map((work) => ({ src: work.name, id: work.id, onDone: ending(work) })),
      states: Object.fromEntries([
        ...states.map((each) => [each.key, configOf(each)]),
        ...(hasHistory ? [['back', { type: 'history', history: 'deep' }]] : []),
      ]),
    });
    const ways = all.slice(1).map(({ state, path }) => [state.way, `.${path.join('.')}`]);
    const on = { ...Object.fromEntries(ways), look: { actions: assign({}) } };
    const logicOf = (work: Work) =>
      work.isStep
        ? step(({ key }) => run(key, work))
        : fromPromise(({ self }) => run(invocationKey(self) ?? '', work));
    const table = <T>(part: (typeof PARTS)[number], of: (work: Work) => T) =>
      Object.fromEntries(all.flatMap(({ state }) => state[part].map((w) => [w.name, of(w)])));
    return createMachine(
      { ...configOf(this.root), id: this.#id, on },
      {
        actors: table('actors', logicOf),
        delays: table('delays', ({ isQuick }) => (isQuick ? 50 : 15_000)),
      },
    );
  }
}

test('for random machines and changes, `check` predicts which entities become unreadable and which miss new work', async () => {
  const deploy = new Deploy();
  const { sim } = deploy;
  onTestFinished(() => sim.dispose());
  const cases = Array.from({ length: MACHINES }, (_, at) => new Case(FIRST_SEED + at));
  const everywhere = <T>(work: (each: Case, key: string) => Promise<T>) =>
    sim.settle(Promise.all(cases.map((each) => Promise.all(KEYS.map((key) => work(each, key))))));
  const begun = new Set<string>();
  const first = (key: string, { isQuick }: Work) => {
    begun.add(key);
    return isQuick ? Promise.resolve() : new Promise(() => {});
  };
  await deploy.serve(...cases.map((each) => kindOf(each.name, each.machine(first))));
  await everywhere((each, key) => deploy.tell(each.name, key, each.events()));
  await sim.advance(500);
  deploy.kill();

  const runs: { readonly key: string; readonly name: string }[] = [];
  const second = async (key: string, { name }: Work) => runs.push({ key, name });
  for (const each of cases) each.change();
  const kinds = cases.map((each) => kindOf(each.name, each.machine(second), { 1: each.migration }));
  const reports = [];
  for (const [at, kind] of kinds.entries()) {
    reports.push(await deploy.check(kind));
    // Every other kind is migrated in the store, and the rest by loading.
    if (at % 2 === 0) continue;
    expect((await deploy.migrate(kind)).findings).toEqual(reports[at]?.findings);
  }
  expect(runs).toEqual([]);
  await deploy.serve(...kinds);
  const unreadable = await everywhere(({ name }, key) => deploy.isUnreadable(name, key));
  await sim.advance(16_000);
  const states = await everywhere(({ name }, key) => deploy.of(name).get(key).snapshot());

  const totals = { halted: 0, missed: 0, ended: 0 };
  for (const [at, report] of reports.entries()) {
    const { name, root, changes, isMended, migration } = cases[at] ?? new Case(0);
    const about = `${name}: ${changes}`;
    const halted = KEYS.filter((_, place) => unreadable[at]?.[place]);
    const missed: string[] = [];
    for (const [place, key] of KEYS.entries()) {
      const ran = runs.filter((run) => run.key.startsWith(`${name}/${key}/`));
      const isKnown = (run: (typeof runs)[number]) =>
        begun.has(run.key) || migration.start.actors.includes(run.name);
      expect(halted.includes(key) ? ran : ran.filter((run) => !isKnown(run)), about).toEqual([]);
      if (halted.includes(key)) continue;
      const { value, context } = fieldsOf(states[at]?.[place]);
      const present = statesIn(root).filter(
        ({ path }) => path.length === 0 || matchesState(path.join('.'), value as StateValue),
      );
      for (const work of present.flatMap(({ state }) => [...state.delays, ...state.actors])) {
        const ends = fieldsOf(context)[work.mark] ?? 0;
        expect(ends, about).toBeOneOf([0, 1]);
        if (ends === 0) missed.push(`${key} ${work.name}`);
        else totals.ended += 1;
      }
    }
    const predicted = report.findings
      .filter(({ reason }) => reason === 'not_started')
      .flatMap((finding) => finding.keys.map((key) => `${key} ${finding.name}`));
    expect(haltingIn(report), about).toEqual(halted);
    expect(predicted.sort(), about).toEqual(missed.sort());
    if (isMended) expect([...report.findings, ...report.warnings], about).toEqual([]);
    totals.halted += halted.length;
    totals.missed += missed.length;
  }
  // Each outcome occurs.
  expect(Math.min(...Object.values(totals))).toBeGreaterThan(MACHINES / 8);
});
