/**
 * An entity does what a plain actor does: the same states, and the same effects at the same time.
 */
import { expect, test } from 'vitest';
import { createActor } from 'xstate';
import { EffectRecorder, type Entry, muteWarnings, tick } from './effect-recorder.ts';
import { machines } from './machines/all.ts';
import { MemoryStore, openProcess } from './process.ts';
import { play, type Step, script } from './script.ts';

/** `CHARTMESH_SCRIPTS=100` sets the number of scripts for each machine. */
const SCRIPTS = Number(process.env.CHARTMESH_SCRIPTS ?? 4);
const STEPS = 20;

interface Player {
  send(type: string): void;
  state(): unknown;
}

async function run(entry: Entry, steps: readonly Step[], start: (world: EffectRecorder) => Player) {
  const world = new EffectRecorder();
  const player = start(world);
  await tick();
  for (const step of steps) {
    if (step.type === 'send') player.send(step.event);
    await play(step, entry, world);
    world.lines.push(`-- ${JSON.stringify(step)}`);
  }
  return { lines: world.lines, state: player.state() };
}

function loggerOf(world: EffectRecorder) {
  return (...values: unknown[]) => world.log(`log ${values.join(' ')}`);
}

const plain = (entry: Entry) => (world: EffectRecorder) => {
  const { clock } = world;
  const logger = loggerOf(world);
  const actor = createActor(entry.make(world), { clock, logger, input: entry.input });
  actor.subscribe({ error: () => {} });
  actor.start();
  return {
    send: (type: string) => actor.send({ type }),
    state: () => comparable(actor.getSnapshot()),
  };
};

const durable = (entry: Entry) => (world: EffectRecorder) => {
  const { clock } = world;
  const logger = loggerOf(world);
  const shop = openProcess(entry.make(world), new MemoryStore(), {
    clock,
    logger,
    input: entry.input,
  });
  return {
    send: (type: string) => void shop.ask({ type }).catch(() => {}),
    state: () => comparable(shop.entity.root?.getSnapshot()),
  };
};

/** Omits the ids of unnamed children, and replaces actors with their states. */
function comparable(snapshot: object): unknown {
  const { status, value, context, output, error, children = {} } = Object(snapshot);
  const inside = Object.values<{ getSnapshot(): object }>(children).map((child) =>
    comparable(child.getSnapshot()),
  );
  const shown = { status, value, context, output, error: error && String(error), inside };
  return JSON.parse(
    JSON.stringify(shown, (_, part) => (Object(part).xstate$$type === undefined ? part : 'actor')),
  );
}

muteWarnings();

test.each(Object.entries(machines))(
  'an entity and a plain actor have the same states and effects under random scripts: %s',
  async (name, entry) => {
    for (let seed = 1; seed <= SCRIPTS; seed += 1) {
      const steps = script(entry, seed * 7_919 + name.length, STEPS);
      expect(await run(entry, steps, durable(entry))).toEqual(
        await run(entry, steps, plain(entry)),
      );
    }
  },
);
