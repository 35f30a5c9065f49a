/** A process dies between any two steps, and another one resumes: nothing is lost. */
import { expect, test } from 'vitest';
import { invocationKey } from '../../../src/durable/executor/logic/invoked-logic.ts';
import { EntityError } from '../../../src/errors/durable.ts';
import { StoreError } from '../../../src/errors/stores.ts';
import { EffectRecorder, type Entry, muteWarnings, tick } from './effect-recorder.ts';
import { machines } from './machines/all.ts';
import { type EntityProcess, MemoryStore, never, openProcess } from './process.ts';
import { dice, type Step, script } from './script.ts';

/**
 * With `CHARTMESH_CRASHES=all`, the test runs more scripts, and crashes the process at every
 * possible point of each.
 */
const IS_LONG = process.env.CHARTMESH_CRASHES === 'all';
const SCRIPTS = IS_LONG ? 3 : 1;
const STEPS = IS_LONG ? 10 : 7;
const RUNS = IS_LONG ? Number.POSITIVE_INFINITY : 10;

/**
 * The kind of fault that strikes at the n-th write or effect. An `unsure` write is stored and a
 * `lost` one is not, and neither gets a reply. After a `refused` or `lost` write, the same process
 * resumes from the record.
 */
type Kind =
  'before write' | 'after write' | 'refused' | 'unsure' | 'lost' | 'before effect' | 'after effect';
type Crash = readonly [kind: Kind, at: number];

/** Limit of process instances in one run with up to three crashes. */
const MAX_LIVES = 10;

/** A marker in the log of a process, where its machine is restored from the record. */
const RESTART = 'restart';

const untimed = (line: string) => line.slice(0, line.lastIndexOf('@'));
const numberOf = (key: string) => Number(key.split('#')[1]);

class Life {
  readonly world: EffectRecorder;
  readonly shop: EntityProcess;

  constructor(entry: Entry, run: Run, now: number) {
    const world = new EffectRecorder(now);
    this.world = world;
    world.keyOf = invocationKey;
    world.showsKeys = true;
    world.watch = (line, key) => run.noticed(world, line, key);
    const { clock } = world;
    const { setTimeout } = clock;
    // The backoff after each failure takes no time, so that all runs have the same times.
    let pauses = 0;
    Object.assign(clock, {
      setTimeout: (fire: () => void, delayMs: number) => {
        if (pauses === 0 || !this.shop.entity.isHeldUp) return setTimeout(fire, delayMs);
        pauses -= 1;
        return setTimeout(fire, 0);
      },
    });
    const write = (store: () => boolean) => {
      // If a write failed but turned out to be stored, no backoff has followed it.
      if (!this.shop.entity.isHeldUp) pauses = 0;
      return run.write(world, store).catch((error) => {
        pauses += 1;
        throw error;
      });
    };
    const given = { clock, input: entry.input, logger: () => {}, write };
    this.shop = openProcess(entry.make(world), run.memory, given);
  }
}

class Run {
  readonly lives: Life[] = [];
  readonly memory = new MemoryStore();
  writes = 0;
  effects = 0;
  #questions = 0;
  /** The effects that ran before their state was stored. There must be none. */
  readonly early: string[] = [];
  readonly #entry: Entry;
  readonly #crashes: readonly Crash[];

  constructor(entry: Entry, crashes: readonly Crash[]) {
    this.#entry = entry;
    this.#crashes = crashes;
  }

  #strikes(kind: Kind, at: number): boolean {
    return this.#crashes.some(([each, n]) => each === kind && n === at);
  }

  async write(world: EffectRecorder, write: () => boolean): Promise<boolean> {
    if (!world.isAlive) return never;
    this.writes += 1;
    const strikes = (kind: Kind) => this.#strikes(kind, this.writes);
    if (strikes('refused') || strikes('lost')) {
      world.lines.push(RESTART);
      throw new StoreError('memory', 'connection_lost', strikes('lost') ? 'unknown' : 'undone');
    }
    const isStored = !strikes('before write') && write();
    if (strikes('before write') || strikes('after write')) world.isAlive = false;
    if (!world.isAlive) return never;
    if (strikes('unsure')) throw new StoreError('memory', 'connection_lost', 'unknown');
    return isStored;
  }

  noticed(world: EffectRecorder, line: string, key: string | undefined): void {
    const stored = this.memory.record?.counter ?? 0;
    if (key && numberOf(key) > stored) this.early.push(line);
    if (line.startsWith('-')) return;
    this.effects += 1;
    if (this.#strikes('before effect', this.effects)) world.isAlive = false;
    if (this.#strikes('after effect', this.effects)) queueMicrotask(() => (world.isAlive = false));
  }

  /** The current process instance, or the next one. */
  async life(): Promise<Life> {
    for (;;) {
      const last = this.lives.at(-1);
      await tick();
      await last?.world.clock.advance(0);
      if (last?.world.isAlive) return last;
      if (this.lives.length > MAX_LIVES) throw new Error('the entity never goes on');
      this.lives.push(new Life(this.#entry, this, last?.world.clock.time ?? 1_000));
    }
  }

  async play(step: Step): Promise<void> {
    if (step.type === 'send') await this.#send(step.event);
    if (step.type === 'wait') await this.#wait(step.ms);
    if (step.type === 'job') await this.#settle(step.isGood);
    await this.life();
  }

  /** The caller retries its request until it has a reply. */
  async #send(type: string): Promise<void> {
    this.#questions += 1;
    const id = `asked ${this.#questions}`;
    let isAnswered = false;
    for (let tries = 0; !isAnswered; tries += 1) {
      if (tries > MAX_LIVES) throw new Error('the entity never answers');
      const { shop } = await this.life();
      shop.ask({ type }, { id }).then(
        () => {
          isAnswered = true;
        },
        (error) => {
          isAnswered = error instanceof EntityError;
        },
      );
      await this.life();
    }
  }

  async #wait(ms: number): Promise<void> {
    const end = (await this.life()).world.clock.time + ms;
    for (let life = await this.life(); life.world.clock.time < end; life = await this.life()) {
      const { world } = life;
      const settle = async () => {
        await tick();
        if (!world.isAlive) throw world;
      };
      await world.clock.advance(end - world.clock.time, settle).catch((error) => {
        if (error !== world) throw error;
      });
    }
  }

  /** A promise whose result was not stored runs again, and settles in the same way. */
  async #settle(isGood: boolean): Promise<void> {
    const first = async () => {
      const { world } = await this.life();
      world.jobs.sort((a, b) => numberOf(a.key) - numberOf(b.key));
      return world.jobs[0]?.key;
    };
    const key = await first();
    for (let next = key; key !== undefined && next === key; next = await first()) {
      this.lives.at(-1)?.world.settleJob(isGood);
    }
  }

  get lines(): readonly (readonly string[])[] {
    const machines: string[][] = [];
    for (const line of this.lives.flatMap(({ world }) => [RESTART, ...world.lines])) {
      if (line === RESTART) machines.push([]);
      else if (!line.startsWith('-')) machines.at(-1)?.push(line);
    }
    return machines;
  }

  get state(): unknown {
    if (this.memory.record === null) return null;
    const { counter, root, delays } = this.memory.record;
    return { counter, root, delays };
  }
}

async function run(entry: Entry, steps: readonly Step[], crashes: readonly Crash[]): Promise<Run> {
  const result = new Run(entry, crashes);
  await result.life();
  for (const step of steps) await result.play(step);
  expect(result.early).toEqual([]);
  expect(result.lives.flatMap(({ shop }) => shop.halts)).toEqual([]);
  return result;
}

/**
 * Whether the logs of the successive processes (`lives`) add up to the log of the run without
 * crashes (`whole`). Each process must continue where the previous one ended, or earlier, and may
 * first restart its running invocations. A repeated line may have a later time than its original.
 */
function isWhole(
  whole: readonly string[],
  lives: readonly (readonly string[])[],
  done = 0,
): boolean {
  const [life, ...rest] = lives;
  if (life === undefined) return done === whole.length;
  for (let begun = 0; begun <= life.length; begun += 1) {
    const lines = life.slice(begun);
    for (let from = done; from >= 0; from -= 1) {
      const fits = lines.every((line, at) => {
        const first = whole[from + at] ?? '';
        return from + at < done ? untimed(line) === untimed(first) : line === first;
      });
      if (fits && isWhole(whole, rest, Math.max(done, from + lines.length))) return true;
    }
    if (!life[begun]?.startsWith('+')) return false;
  }
  return false;
}

function crashesOf({ writes, effects }: Run, seed: number): readonly (readonly Crash[])[] {
  const points: Crash[] = [];
  for (let at = 1; at <= writes; at += 1) {
    points.push(['before write', at], ['after write', at], ['refused', at], ['unsure', at]);
    points.push(['lost', at]);
  }
  for (let at = 1; at <= effects; at += 1) points.push(['before effect', at], ['after effect', at]);
  const roll = dice(seed);
  const any = () => points[roll(points.length)] ?? (['before write', 1] as const);
  const all = points.flatMap((point) => [[point], [point, any(), any()]]);
  return all.length <= RUNS ? all : Array.from({ length: RUNS }, () => all[roll(all.length)] ?? []);
}

muteWarnings();

const restartable = Object.entries(machines).filter(
  ([, { sources, beginsAnew }]) => sources === undefined && !beginsAnew,
);

test.each(restartable)(
  'a machine loses no effect and reaches the same final state, whichever write or effect a crash strikes: %s',
  async (name, entry) => {
    for (let seed = 1; seed <= SCRIPTS; seed += 1) {
      const steps = script(entry, seed * 104_729 + name.length, STEPS);
      const whole = await run(entry, steps, []);
      expect(whole.lives).toHaveLength(1);
      for (const crashes of crashesOf(whole, seed)) {
        const crashed = await run(entry, steps, crashes);
        const [lines = []] = whole.lines;
        const about = JSON.stringify({ crashes, steps });
        if (!isWhole(lines, crashed.lines)) expect(crashed.lines, about).toEqual([lines]);
        expect(crashed.state, about).toEqual(whole.state);
      }
    }
  },
);
