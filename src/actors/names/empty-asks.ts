import { type EmptyTarget, RECENT_MINUTES } from '../../inspect/service-reports.ts';
import { SERVICES } from '../../limits/services.ts';
import type { Clock } from '../../ports.ts';
import type { GroupTable } from './registry.ts';
import { parseServiceGroup } from './service-groups.ts';

const RECENT_MS = RECENT_MINUTES * 60_000;

/** Counts the asks of this node that have found a group or a service empty, for the tools. */
export class EmptyAsks {
  readonly #clock: Clock;
  /** The group that was asked last comes last. */
  readonly #groups = new Map<string, { readonly count: number; readonly at: number }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  add(group: string): void {
    const at = this.#clock.now();
    const last = this.#groups.get(group);
    this.#groups.delete(group);
    this.#groups.set(group, { count: last && at - last.at < RECENT_MS ? last.count + 1 : 1, at });
    const [oldest = ''] = this.#groups.keys();
    if (this.#groups.size > SERVICES.maxEmptyTargets) this.#groups.delete(oldest);
  }

  /** The recently asked groups that are still empty. */
  report(table: GroupTable): readonly EmptyTarget[] {
    return [...this.#groups].flatMap(([group, { count, at }]) => {
      const agoMs = Math.round(this.#clock.now() - at);
      if (agoMs >= RECENT_MS || table.members(group).length > 0) return [];
      const { service: name = group, method = null } = parseServiceGroup(group) ?? {};
      return [{ name, method, count, agoMs }];
    });
  }
}
