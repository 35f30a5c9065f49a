// Three legitimate nodes with an attack on the first node. The cluster must not be affected.
import { Member } from './member.mjs';

const HEARTBEAT_MS = 1_000;
const SPELL_MS = 250;

export class Mesh {
  members = [];
  #others = [];

  /** Starts the nodes, runs `work`, and ends the nodes even after an error. */
  static async with(config, work) {
    const mesh = new Mesh();
    try {
      await mesh.#start({
        heartbeatIntervalMs: HEARTBEAT_MS,
        reconnectBaseDelayMs: 200,
        ...config,
      });
      return await work(mesh);
    } finally {
      await Promise.all([...mesh.members, ...mesh.#others].map((member) => member.end()));
    }
  }

  get victim() {
    return this.members[0];
  }

  get ids() {
    return this.members.map(({ id }) => id);
  }

  async join(name, config) {
    const member = new Member(name);
    this.members.push(member);
    return member.start(config);
  }

  /** Resolves to the time of the last connection in the complete mesh. */
  async meshed() {
    const ups = this.members.flatMap((member) =>
      this.ids.filter((id) => id !== member.id).map((id) => member.up(id)),
    );
    return Math.max(...(await Promise.all(ups)));
  }

  /** Adds members that end together with the mesh, whether or not they join. */
  keep(members) {
    this.#others.push(...members);
  }

  async reset() {
    await this.#all('reset');
  }

  async startRequests(perSecond) {
    const share = perSecond / this.members.length;
    for (const member of this.members) {
      const others = this.ids.filter((id) => id !== member.id);
      await member.ask('startRequests', others, share);
    }
  }

  async takeRequests() {
    return merged(await this.#all('takeRequests'));
  }

  /** The results of the requests during `work`, in total and for each interval. */
  async watchRequests(work) {
    await this.takeRequests();
    const spells = [];
    const watching = setInterval(() => spells.push(this.#all('endSpell')), SPELL_MS);
    await work();
    clearInterval(watching);
    const p99s = (await Promise.all(spells)).map((parts) => Math.max(...parts));
    p99s.sort((a, b) => a - b);
    return { ...(await this.takeRequests()), typicalP99Ms: p99s[p99s.length >> 1] ?? Number.NaN };
  }

  async stopRequests() {
    await this.#all('stopRequests');
  }

  async figures(collects = false) {
    return this.#all('figures', collects);
  }

  /**
   * Sends requests between all nodes, and returns all losses since the last `reset`. A replaced link
   * counts only at the `attacked` nodes: a heartbeat that is 200 ms late is enough to replace a
   * link, and on a shared machine that also happens to nodes that nobody attacks.
   */
  async losses(attacked = this.members) {
    const answers = await this.#all('pingAll', this.ids);
    const figures = await this.figures();
    return [
      ...this.members.flatMap(({ complaints }) => complaints),
      ...answers.flatMap((isFine, at) => (isFine ? [] : [`${this.ids[at]} does not reach all`])),
      ...this.members.flatMap((member, at) => {
        const { losses, replaced } = figures[at];
        const links = attacked.includes(member) ? replaced : [];
        const all = [...losses, ...links.map((id) => `session of ${id}: replaced`)];
        return all.map((loss) => `at ${member.name}, ${loss}`);
      }),
    ];
  }

  async #start(config) {
    const victim = await this.join('n1', config);
    const seeds = [victim.id];
    await Promise.all([
      this.join('n2', { ...config, seeds }),
      this.join('n3', { ...config, seeds }),
    ]);
    await this.meshed();
    await this.reset();
  }

  #all(command, ...args) {
    return Promise.all(this.members.map((member) => member.ask(command, ...args)));
  }
}

/** Uses the worst quantile of all nodes. */
function merged(parts) {
  const most = (pick) => Math.max(...parts.map(pick));
  return {
    count: parts.reduce((sum, { count }) => sum + count, 0),
    failures: parts.flatMap(({ failures }) => failures),
    p50Ms: most(({ p50Ms }) => p50Ms),
    p99Ms: most(({ p99Ms }) => p99Ms),
    longestMs: most(({ longestMs }) => longestMs),
  };
}
