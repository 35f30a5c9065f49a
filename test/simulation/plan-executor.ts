/**
 * Executes the steps of the plan. Each injected fault is recorded, so that the checks can accept
 * the failures that it explains.
 */

import type { CheckedCluster } from './checked-cluster.ts';
import type { Member } from './member.ts';
import type { Action, Direction } from './step.ts';
import { node, pair, STORE, wayToStore } from './troubles.ts';
import type { TapListener } from './wiretap.ts';

type Of<T extends Action['type']> = Extract<Action, { readonly type: T }>;

export class PlanExecutor {
  readonly #world: CheckedCluster;
  readonly #clogs = new Map<string, Direction>();
  constructor(world: CheckedCluster) {
    this.#world = world;
  }

  do(action: Action): void {
    if (!this.#isPossible(action)) return;
    const { sim, climate, troubles, users } = this.#world;
    const { atMs: _, ...told } = { atMs: 0, ...action };
    sim.note(JSON.stringify(told));
    const now = this.#world.now();
    switch (action.type) {
      case 'suspend':
        return this.#all((member) => this.#freeze(member));
      case 'resume':
        return this.#all((member) => this.#thaw(member));
      case 'cut':
        return action.paths.forEach((path) => {
          if (climate.cut(path)) troubles.begin(pair(...path), `cut ${path[0]}>${path[1]}`, now);
        });
      case 'mend':
        return action.paths.forEach((path) => {
          if (climate.mend(path)) troubles.end(pair(...path), `cut ${path[0]}>${path[1]}`, now);
        });
      case 'clog':
      case 'unclog':
        return this.#clog(action);
      case 'reset':
        troubles.touch(pair(...action.path), 'reset', now);
        return sim.network.resetLinks(...this.#addresses(action.path));
      case 'strand':
        return this.#strand(action.path);
      case 'forge':
        return this.#forge(action);
      case 'weather': {
        const { path, weather } = action;
        if (weather) troubles.begin(pair(...path), `weather ${path}`, now);
        else troubles.end(pair(...path), `weather ${path}`, now);
        return climate.setWeather(path, weather);
      }
      case 'call':
        return users.call(action);
      case 'disconnect':
        return users.disconnect(action.path);
      case 'reconnect':
        return users.reconnect(action.path);
      case 'rotate':
        return users.rotate(action.secrets);
      case 'store restart':
      case 'store cut':
      case 'store heal':
      case 'store wear':
      case 'store date':
      case 'store evict':
        return this.#disturbStore(action);
      case 'throng':
        return this.#world.entities.throng(action);
      default: {
        const member = this.#world.members[action.node];
        if (member) this.#doTo(member, action);
      }
    }
  }

  /**
   * Creates the listener that passes the network activity of a node to the checks. It also applies
   * faults to new links, so that a clogged path stays clogged when it is dialled again.
   */
  listenerFor(member: Member): TapListener {
    return {
      resolving: (host) => {
        const watch = this.#world.watchOf(member.index);
        if (watch) this.#world.dials.resolving(watch, host);
      },
      starved: () => this.#world.note(member, 'I9', 'holds every thread for lookups'),
      dialling: (to) => {
        const watch = this.#world.watchOf(member.index);
        if (watch) this.#world.dials.dialling(watch, to);
      },
      opened: (link) => {
        for (const [from, to] of this.#clogs.values()) {
          if (from === member.index && link.remote.host === this.#addressOf(to)) link.clog();
        }
      },
      tombstone: (entry) => {
        const watch = this.#world.watchOf(member.index);
        if (watch) this.#world.forgetting.told(watch, entry);
      },
      relapsed: ({ remote }) => {
        const what = `answers ${remote.host} over a link that another has replaced`;
        this.#world.note(member, 'I7', what);
      },
      outdated: () => {
        this.#world.note(member, 'D5', 'greets as a life that others have told it is outdated');
      },
    };
  }

  /** Ends all faults, and starts every node. */
  calm(): void {
    this.#world.climate.calm();
    this.#world.entities.store.restore();
    for (const path of [...this.#clogs.values()]) this.#clog({ type: 'unclog', path });
    this.#all((member) => {
      member.strikes.clear();
      this.#thaw(member);
      if (member.node.status !== 'running') this.#world.start(member);
    });
    const frozen = this.#world.members.filter((member) => !member.isRunning);
    this.#world.troubles.endAll(this.#world.now());
    for (const { index } of frozen) {
      this.#world.troubles.begin(node(index), 'process', this.#world.now());
    }
    const { users } = this.#world;
    for (const path of users.hung.values()) users.reconnect(path);
  }

  #isPossible(action: Action): boolean {
    const absent = this.#world.plan.absent ?? [];
    if ('node' in action) return !absent.includes(action.node);
    return !('path' in action) || !action.path.some((index) => absent.includes(index));
  }

  #doTo(
    member: Member,
    action: Of<
      | 'boot'
      | 'leave'
      | 'freeze'
      | 'thaw'
      | 'move'
      | 'readdress'
      | 'crash'
      | 'jump'
      | 'slow'
      | 'strike'
    >,
  ): void {
    const { sim, troubles, climate } = this.#world;
    const now = this.#world.now();
    const whom = node(member.index);
    switch (action.type) {
      case 'boot':
        return this.#world.start(member);
      case 'leave':
        if (!member.isRunning) return;
        troubles.begin(whom, 'process', now);
        return sim.stop(member.name);
      case 'freeze':
        return this.#freeze(member);
      case 'thaw':
        return this.#thaw(member);
      case 'move':
        return this.#move(member, action.address);
      case 'readdress':
        return this.#readdress(member, action.address);
      case 'crash':
        return this.#crash(member, action.hasPower);
      case 'jump':
        this.#world.entities.jumped(member.index, action.byMs);
        return sim.jumpWall(member.name, action.byMs);
      case 'slow': {
        if (action.bytesPerSecond === null) troubles.end(whom, 'slow', now);
        else troubles.begin(whom, 'slow', now);
        return climate.setSlow(member.index, action.bytesPerSecond);
      }
      case 'strike': {
        if (action.chance > 0) troubles.begin(whom, `strike ${action.point}`, now);
        else troubles.end(whom, `strike ${action.point}`, now);
        member.strikes.set(action.point, action.chance);
        return;
      }
      default:
        return action satisfies never;
    }
  }

  #disturbStore(action: Extract<Action, { readonly type: `store ${string}` }>): void {
    const { sim, troubles, entities, members } = this.#world;
    const { store } = entities;
    const now = this.#world.now();
    switch (action.type) {
      case 'store restart':
        troubles.begin(STORE, 'away', now);
        troubles.end(STORE, 'away', now + action.downMs);
        return store.restart({ downMs: action.downMs });
      case 'store date':
        sim.clock.jumpWall(action.byMs);
        // Only the store's clock is meant to jump, so the jump is undone on the hosts of the nodes.
        return sim.jumpWall(
          members.map(({ name }) => name),
          -action.byMs,
        );
      case 'store evict':
        troubles.begin(wayToStore(action.node), 'evicted', now);
        troubles.end(wayToStore(action.node), 'evicted', now);
        return entities.evict(action.node);
      case 'store cut':
        for (const node of action.nodes) troubles.begin(wayToStore(node), 'cut', now);
        return store.cut(namesOf(action.nodes));
      case 'store heal':
        for (const node of action.nodes) troubles.end(wayToStore(node), 'cut', now);
        return store.heal(namesOf(action.nodes));
      case 'store wear': {
        const { nodes, conditions } = action;
        for (const node of nodes) {
          if (conditions) troubles.begin(wayToStore(node), 'wear', now);
          else troubles.end(wayToStore(node), 'wear', now);
        }
        return store.degrade(conditions ?? {}, namesOf(nodes));
      }
      default:
        return action satisfies never;
    }
  }

  #crash(member: Member, hasPower: boolean): void {
    if (member.node.status === 'off') return;
    const { sim, troubles } = this.#world;
    const now = this.#world.now();
    troubles.end(node(member.index), 'frozen', now);
    troubles.begin(node(member.index), 'process', now);
    sim.kill(member.name, { power: hasPower });
    this.#world.forget(member);
  }

  /** Restarts the node at another address, unless a host already has that address. */
  #move(member: Member, address: string): void {
    const isTaken = this.#world.members.some(({ node: other }) => other.address === address);
    if (isTaken) return this.#world.start(member);
    this.#crash(member, true);
    member.addresses.add(address);
    this.#world.start(member, address);
    this.#world.climate.moved();
  }

  /**
   * Changes the address of a host while its process keeps running, or stays frozen. A host that is
   * off keeps its address.
   */
  #readdress(member: Member, address: string): void {
    const { sim, troubles, members, climate } = this.#world;
    const isTaken = members.some(({ node: other }) => other.address === address);
    if (isTaken || member.node.status === 'off') return;
    member.readdressed(address);
    troubles.touch(node(member.index), 'address', this.#world.now());
    sim.changeAddress(member.name, address);
    climate.moved();
  }

  #freeze(member: Member): void {
    if (member.node.status === 'off' || member.node.isFrozen) return;
    this.#world.troubles.begin(node(member.index), 'frozen', this.#world.now());
    this.#world.sim.freeze(member.name);
  }

  #thaw(member: Member): void {
    if (!member.node.isFrozen) return;
    this.#world.troubles.end(node(member.index), 'frozen', this.#world.now());
    this.#world.sim.thaw(member.name);
    // Operations of the thawed node may have finished long ago, so their promises need a chance to
    // settle.
    this.#world.traffic.stir();
    this.#world.shards.stir();
  }

  #clog({ type, path }: Of<'clog' | 'unclog'>): void {
    const { troubles, members } = this.#world;
    const [from, to] = path;
    const links = members[from]?.tap?.to(this.#addressOf(to)) ?? [];
    if (type === 'clog') {
      this.#clogs.set(`${path}`, path);
      troubles.begin(pair(...path), `clog ${path}`, this.#world.now());
      for (const link of links) link.clog();
    } else if (this.#clogs.delete(`${path}`)) {
      troubles.end(pair(...path), `clog ${path}`, this.#world.now());
      const still = [...this.#clogs.values()].filter(([other]) => other === from);
      const hosts = still.map(([, other]) => this.#addressOf(other));
      // Unclog every link that no remaining clog covers, because the peer's address may have
      // changed since the link was clogged.
      for (const link of members[from]?.tap?.links ?? []) {
        if (!hosts.includes(link.remote.host)) link.unclog();
      }
    }
  }

  #forge({ path: [from, to], how }: Of<'forge'>): void {
    const link = this.#world.members[to]?.tap?.to(this.#addressOf(from)).at(-1);
    if (!link) return;
    this.#world.troubles.begin(pair(from, to), 'forge', this.#world.now());
    link.forgery = how;
  }

  #strand([from, to]: Direction): void {
    this.#world.troubles.touch(pair(from, to), 'strand', this.#world.now());
    const links = this.#world.members[from]?.tap?.to(this.#addressOf(to)) ?? [];
    for (const link of links) link.isStranded = true;
  }

  #all(run: (member: Member) => void): void {
    for (const member of this.#world.present) run(member);
  }

  #addressOf(index: number): string {
    return this.#world.members[index]?.node.address ?? '';
  }

  #addresses([a, b]: Direction): [string, string] {
    return [this.#addressOf(a), this.#addressOf(b)];
  }
}

function namesOf(nodes: readonly number[]): readonly string[] {
  return nodes.map((node) => `n${node}`);
}
