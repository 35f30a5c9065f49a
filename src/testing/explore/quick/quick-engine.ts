/**
 * The engine of the quick search, which executes each run on a `BareNode`. The scenario's own code
 * runs as in the full simulation, but the transitions of entities are cached. The full simulation
 * checks each failure that this engine finds, but not its passes. So the engine verifies itself in
 * two ways:
 *
 * - Its run without faults must equal that of the full simulation.
 * - A sample of its runs is repeated without the cache, because the cache would hide random values
 *   and guards that read outside state. The sample includes each run that takes a new transition.
 */
import { definitionOf } from '../../../durable/kind.ts';
import { EXPLORE } from '../../../limits/explore.ts';
import { systemClock } from '../../../system/clock.ts';
import { type Choices, NO_FAULTS } from '../core/choices.ts';
import { FakedKinds } from '../core/faked-kinds.ts';
import { Findings } from '../core/findings.ts';
import { Run, type RunOrder, type RunRules } from '../core/run.ts';
import type { Engine } from '../core/search.ts';
import { isReaction } from '../core/trace.ts';
import { BareNode } from './bare-node.ts';
import type { Graphs } from './dispatcher.ts';
import { EntityGraph } from './entity-graph.ts';
import { Environment } from './environment.ts';
import type { Traits } from './traits.ts';

/**
 * A run of the quick search has failed. The full simulation has to confirm the failure, because a
 * shortcut of the quick search may have caused it.
 */
export class Suspicion extends Error {
  readonly choices: Choices;

  constructor(choices: Choices, cause: unknown) {
    super('a run of the quick search has failed', { cause });
    this.choices = choices;
  }
}

export class QuickEngine implements Engine {
  readonly findings = new Findings();
  readonly maxRuns = EXPLORE.maxQuickRuns;
  readonly #rules: RunRules;
  readonly #environment: Environment;
  readonly #faked: FakedKinds;
  readonly #withoutFaults: Run;
  readonly #tables: Graphs;
  readonly #live: Graphs;
  readonly #reactions = new Set<string>();
  #runs = 0;

  /**
   * `withoutFaults` is the full simulation's run without faults, which this engine must reproduce.
   */
  constructor(rules: RunRules, traits: Traits, withoutFaults: Run) {
    const environment = new Environment(traits);
    this.#rules = rules;
    this.#environment = environment;
    this.#withoutFaults = withoutFaults;
    this.#faked = new FakedKinds(
      rules.scenario,
      async (step, args) => environment.current?.attempt(step, args),
      this.findings,
    );
    this.#tables = this.#graphs((kind) => traits.live.has(kind));
    this.#live = this.#graphs(() => true);
  }

  /** @throws Suspicion, TraitsChanged */
  async run(order: RunOrder): Promise<Run> {
    const { traits } = this.#environment;
    const isSampled = this.#runs++ % EXPLORE.auditEvery === 0;
    // Runs consist of promise callbacks alone, which would starve timers, such as a test's timeout.
    if (isSampled) await new Promise<void>((resolve) => systemClock.afterPoll(resolve));
    const run = await this.#execute(order, this.#tables);
    if (order.plan === NO_FAULTS && this.#gist(run) !== this.#gist(this.#withoutFaults)) {
      throw traits.fallBack(
        'the run without faults ends differently with and without a simulated node, probably because it depends on timing',
      );
    }
    const known = this.#reactions.size;
    for (const entry of run.trace) if (isReaction(entry)) this.#reactions.add(entry.text);
    if (!isSampled && this.#reactions.size === known) return run;
    const again = await this.#execute(order, this.#live);
    if (again.repeats(run)) return run;
    throw traits.fallBack('a machine or a fake reacts differently to equal inputs');
  }

  async #execute(order: RunOrder, graphs: Graphs): Promise<Run> {
    const [environment, { kinds }] = [this.#environment, this.#faked];
    const run = new Run(
      this.#rules,
      order,
      this.findings,
      (host) => new BareNode(host, kinds, environment, graphs),
    );
    try {
      await run.execute();
    } catch (cause) {
      environment.assertUnchanged();
      throw new Suspicion(run.choices, cause);
    }
    environment.assertUnchanged();
    return run;
  }

  /** What happened in a run, without its timing, its order and the ids of calls. */
  #gist({ trace, ending }: Run): string {
    const isDated = this.#environment.traits.dated.size > 0;
    const lines = [...trace.flatMap(({ type, text }) => (type === 'time' ? [] : text)), ...ending];
    const general = lines.map((line) => line.replace(/\{ id: '[^']*' \}/g, '{ id }'));
    return general
      .map((line) => (isDated ? line.replace(/[\d.]+/g, '0') : line))
      .sort()
      .join('\n');
  }

  #graphs(isLive: (kind: string) => boolean): Graphs {
    const graphs = new Map<string, EntityGraph>();
    return (name, key) => {
      const known = graphs.get(`${name}/${key}`);
      const kind = known ? undefined : this.#faked.kinds.find((each) => each.name === name);
      if (kind === undefined) return known;
      const graph = new EntityGraph(definitionOf(kind), key, this.#environment, isLive(name));
      graphs.set(`${name}/${key}`, graph);
      return graph;
    };
  }
}
