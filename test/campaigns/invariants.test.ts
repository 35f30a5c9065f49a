/** A count that a planted bug has broken fails a simulated campaign at the invariant of its class. */
import { expect, onTestFinished, test } from 'vitest';
import { Program } from '../support/program.ts';

/** For each campaign, its entry, and code that plays the bundle `file` and prints the failure. */
const CAMPAIGNS = {
  deploys: [
    'campaigns/deploys/play.ts',
    `const { firstFailure } = await import('./campaigns/play-seeds.mjs');
    console.log((await firstFailure(file, [1, 10]))?.findings.join());`,
  ],
  sim: [
    'test/simulation/worker.ts',
    `const { runSeeds } = await import('./harness/seed-workers.mjs');
    const seen = ({ breach }) => breach === null || (console.log(breach.what), false);
    await runSeeds({ file, from: 1, to: 20, processes: 1, task: { shrinkRuns: 0, tail: 0 }, seen });`,
  ],
  swarm: [
    'campaigns/swarm/from-sources.mjs',
    `const { play } = await import('./campaigns/swarm/play.mjs');
    const plan = await import('./campaigns/swarm/plans/slow-store.json', { with: { type: 'json' } });
    console.log((await play(await import('./' + file), plan.default)).findings.join());`,
  ],
} as const;

test.for([
  {
    bug: 'a node reuses one permit too many',
    campaign: 'swarm',
    file: 'src/durable/permits/shared-permits.ts',
    find: '(this.#turn?.permits ?? 0) - this.#held.size',
    replace: '(this.#turn?.permits ?? 0) + 1 - this.#held.size',
    invariant: 'the ledger counts each permit of this node',
  },
  {
    bug: 'a creation keeps its slot of the window',
    campaign: 'swarm',
    file: 'src/durable/routing/burst-window.ts',
    find: 'lane.destination.taken -= 1',
    replace: 'lane.destination.taken -= 0',
    invariant: 'a destination has one slot taken for each entity with calls in flight',
  },
  {
    bug: 'a call of a service releases its slot twice',
    campaign: 'deploys',
    file: 'src/services/concurrency.ts',
    find: 'else this.#free += 1;',
    replace: 'else this.#free += 2;',
    invariant: 'no slot is released twice',
  },
  {
    bug: 'a call with a key counts as waiting for ever',
    campaign: 'deploys',
    file: 'src/services/key-order.ts',
    find: 'this.#order.waitingCount -= 1;',
    replace: '',
    invariant: 'waitingCount is the number of waiting calls',
  },
  {
    bug: 'a stop counts the end of a move twice',
    campaign: 'deploys',
    file: 'src/actors/moving/departures.ts',
    find: 'this.#running -= 1;',
    replace: 'this.#running -= 2;',
    invariant: 'no count of open work is negative',
  },
  {
    bug: 'a keyed request releases its slot twice',
    campaign: 'sim',
    file: 'src/sharding/requests/slots.ts',
    find: 'this.working -= 1;',
    replace: 'this.working -= 2;',
    invariant: 'each parked worker has lent its slot, and only started ones have',
  },
] as const)(
  'if $bug, $campaign fails at the invariant',
  async ({ campaign, invariant, ...edit }) => {
    const [entry, play] = CAMPAIGNS[campaign];
    const script = `
    import { withBundle } from './campaigns/planted-bugs/search.mjs';
    await withBundle('${entry}', [${JSON.stringify(edit)}], async (file) => { ${play} });`;
    const program = new Program(['--expose-gc', '--input-type=module', '--eval', script]);
    onTestFinished(() => program.dispose());
    expect(await program.exit(100_000), program.log).toBe(0);
    expect(
      /broken invariant of \w+: ([\w ,]+?)(?: \(|\n)/.exec(program.stdout)?.[1],
      program.log,
    ).toBe(invariant);
  },
);
