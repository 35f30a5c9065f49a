/** Reports to guests and nodes which machines this node runs, and its recent events. */
import type { InstanceFilter, InstanceRows } from '../../inventory/instances.ts';
import type { Inventory } from '../../inventory/inventory.ts';
import { isStored } from '../../inventory/machine-id.ts';
import type { NewsSource } from '../../inventory/news.ts';
import { redactedRow, redactedTrouble, redactedView } from '../../inventory/redacted-errors.ts';
import type { StoredInstances, StoredTotals } from '../../inventory/stored.ts';
import type { InstanceView } from '../../inventory/view.ts';
import { isSecretName } from '../../redaction/redaction.ts';
import type { ReplyTo } from '../association/reply-to.ts';
import {
  type AskHandlers,
  NodePart,
  type PartHost,
  type SystemPart,
} from '../association/system.ts';
import { readFilter } from './answers.ts';

interface InventoryHost extends Pick<PartHost, 'ports' | 'self'> {
  readonly news: NewsSource | null;
  readonly inventory: Inventory | null;
}

export class InventoryService extends NodePart<InventoryHost> implements SystemPart {
  readonly asks = {
    inventory: (_, replyTo) => {
      const { inventory } = this.node;
      const counts = inventory ? [...inventory.counts(), ...inventory.plainCounts()] : [];
      replyTo.send([this.#now, counts]);
    },
    'inventory.chart': ([machine], replyTo) =>
      replyTo.send(this.node.inventory?.chart(String(machine))),
    'inventory.totals': ([machine, withQueue], replyTo) =>
      this.#answer(replyTo, this.#totals(String(machine), withQueue === true)),
    'inventory.list': ([machine, filter], replyTo) =>
      this.#answer(replyTo, this.#list(String(machine), readFilter(filter))),
    'inventory.where': ([machine, field, typed], replyTo) =>
      this.#answer(replyTo, this.#where(String(machine), String(field), String(typed))),
    'inventory.show': ([machine, key], replyTo) => {
      const only = typeof machine === 'string' ? machine : null;
      this.#answer(replyTo, this.#show(only, String(key)));
    },
    news: (_, replyTo) => replyTo.send([this.#now, this.node.news?.latest() ?? []]),
  } satisfies AskHandlers;

  get #now(): number {
    return this.node.ports.clock.wallNow();
  }

  get #isSecret(): (name: string) => boolean {
    return this.node.inventory?.isSecret ?? isSecretName;
  }

  async #totals(machine: string, withQueue: boolean): Promise<StoredTotals> {
    const totals = await this.#stored(machine).totals(withQueue);
    const states = Object.entries(totals.states).map(([id, state]) => {
      return [id, { ...state, usualMs: this.node.inventory?.usualMs(machine, id) }];
    });
    const trouble = redactedTrouble(totals.trouble, this.#isSecret);
    return { ...totals, trouble, states: Object.fromEntries(states) };
  }

  async #list(machine: string, filter: InstanceFilter): Promise<InstanceRows> {
    if (isStored(machine)) return this.#redacted(await this.#stored(machine).list(filter));
    const { inventory, self } = this.node;
    return inventory?.list(machine, self.id, filter) ?? { rows: [], next: null };
  }

  async #where(machine: string, field: string, typed: string): Promise<InstanceRows> {
    return this.#redacted(await this.#stored(machine).where(field, typed));
  }

  #redacted({ rows, next }: InstanceRows): InstanceRows {
    return { rows: rows.map(([row, cursor]) => [redactedRow(row, this.#isSecret), cursor]), next };
  }

  /**
   * Finds the instances with the key. `only` is the machine to search, or null to search all
   * machines.
   */
  async #show(
    only: string | null,
    key: string,
  ): Promise<readonly (readonly [string, InstanceView])[]> {
    const { inventory, self } = this.node;
    const machines = only === null ? (inventory?.machines ?? []) : [only];
    const found = machines.map(async (machine) => {
      const stored = inventory?.stored.get(machine);
      const view = stored
        ? await stored.show(key)
        : inventory?.show(machine, key, self.id, only === null);
      return view ? [[machine, redactedView(view, this.#isSecret)] as const] : [];
    });
    const answers = await Promise.allSettled(found);
    const views = answers.flatMap((each) => (each.status === 'fulfilled' ? each.value : []));
    // With no result, rethrow a failure: the store that failed may hold the only match.
    return views.length > 0 ? views : (await Promise.all(found)).flat();
  }

  /** @throws Error, which the asker takes as a hint to ask another node */
  #stored(machine: string): StoredInstances {
    const stored = this.node.inventory?.stored.get(machine);
    if (stored === undefined) throw new Error(`this node does not serve ${machine}`);
    return stored;
  }

  #answer<T>(replyTo: ReplyTo<readonly [number, T]>, answer: Promise<T>): void {
    replyTo.hold(null);
    answer.then(
      (value) => replyTo.send([this.#now, value]),
      (error: unknown) => replyTo.fail('failed', 'yes', error),
    );
  }
}
