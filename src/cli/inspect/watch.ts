/**
 * `watch`: prints a line for each transition. `snapshots$` emits only the last of several quick
 * changes, so the transitions in between are read from the node's list of recent transitions, which
 * the code calls `steps`.
 */

import type { StateValue } from 'xstate';
import { fieldsOf } from '../../fields.ts';
import { positionText } from '../../inventory/machine-record.ts';
import type { PastTransition } from '../../inventory/view.ts';
import { NodeId } from '../../membership/node-id.ts';
import { InventoryReader } from '../../operations/inventory/reader.ts';
import { INIT_EVENT } from '../../xstate/logic.ts';
import type { Call, Command } from '../call/call.ts';
import { hiding } from '../call/secrets.ts';
import { findTarget } from '../call/targets.ts';
import { NoEffectError } from '../terminal/failures.ts';
import { glance } from './no-effect.ts';
import { findViews } from './show.ts';

export const watch: Command = {
  takes: ['TARGET'],
  run: async (call) => {
    const { ref, entity } = await findTarget(call.guest, call.target, call.options);
    const hide = await hiding(call);
    const lines = new Lines(call, 'nodeId' in ref ? ref.nodeId : undefined, (state) =>
      hide.about(state).value(state),
    );
    if (entity && (await glance(entity.ref)) === 'missing') {
      const hint = 'Output begins when the entity receives its first event.';
      call.warn(new NoEffectError(`there is no entity ${JSON.stringify(call.target)} yet`, hint));
    }
    try {
      await new Promise<void>((complete, error) => {
        const next = (state: unknown) => lines.add(state);
        const watched = ref.snapshots$.subscribe({ next, complete, error });
        call.printer.unread?.addEventListener('abort', () => {
          watched.unsubscribe();
          complete();
        });
      });
    } finally {
      await lines.printed;
    }
  },
};

/**
 * How many snapshots may be queued while the recent transitions are fetched. Beyond that, the
 * oldest is dropped, and its transition is printed without its context.
 */
const MAX_WAITING = 8;

class Lines {
  printed = Promise.resolve();
  readonly #call: Call;
  readonly #reader: InventoryReader;
  readonly #hide: (state: unknown) => unknown;
  /** The node to ask. Undefined: all nodes. */
  #node: NodeId | undefined;
  /** An entity may move to another node, so its `#node` is updated after each read. */
  readonly #isEntity: boolean;
  readonly #waiting: unknown[] = [];
  /** The recent transitions, up to the one that was printed last. Null before the first line. */
  #known: readonly PastTransition[] | null = null;

  constructor(call: Call, node: NodeId | undefined, hide: (state: unknown) => unknown) {
    this.#call = call;
    this.#hide = hide;
    this.#reader = new InventoryReader(call.guest);
    this.#node = node;
    this.#isEntity = node === undefined;
  }

  add(state: unknown): void {
    if (this.#waiting.push(state) > MAX_WAITING) this.#waiting.shift();
    else this.printed = this.printed.then(() => this.#print(this.#waiting.shift()));
  }

  async #print(state: unknown): Promise<void> {
    const { printer } = this.#call;
    const value = fieldsOf(state).value as StateValue | undefined;
    // Only state machines have a list of recent transitions.
    if (value === undefined) return printer.change(this.#hide(state));
    const steps = await this.#steps();
    // Find the transition that led to this snapshot. The machine may have taken further ones since.
    const own = steps.findLastIndex((step) => step.state === positionText(value));
    const first = this.#known === null ? own : firstNew(steps, this.#known);
    for (const [index, { event, state: passed }] of steps.entries()) {
      const isStep = event !== '' && event !== INIT_EVENT;
      // Of consecutive transitions into the same state, only the last counts, because the others
      // cannot be distinguished from the one that led to this snapshot.
      const isLeft = passed !== steps[index + 1]?.state;
      const isMissed = index >= first && index < own;
      if (isMissed && isStep && isLeft) printer.change({ event, value: passed });
    }
    printer.change(this.#hide(state));
    if (own >= first) this.#known = steps.slice(0, own + 1);
  }

  /**
   * Fetches the recent transitions. The list is empty if the instance is unreachable or has ended.
   */
  async #steps(): Promise<readonly PastTransition[]> {
    const [view] = await findViews(this.#call, this.#reader, this.#node).catch(() => []);
    if (this.#isEntity) this.#node = NodeId.tryParse(view?.node);
    return view?.steps ?? [];
  }
}

/**
 * The index of the first transition in `steps` that is not in `known`. Several transitions may have
 * the same timestamp.
 */
function firstNew(steps: readonly PastTransition[], known: readonly PastTransition[]): number {
  const last = known.at(-1)?.at ?? Number.NEGATIVE_INFINITY;
  const count = (all: readonly PastTransition[]) => all.filter(({ at }) => at === last).length;
  return steps.filter(({ at }) => at < last).length + Math.min(count(steps), count(known));
}
