/**
 * `watch`: a line for each transition. `snapshots$` tells only the last of several quick changes,
 * so the steps in between come from the node's record of the last steps.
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
      const hint = 'The first line comes with its first event.';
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

/** States that wait for their steps. Beyond these, only the steps of a state are printed. */
const MAX_WAITING = 8;

class Lines {
  printed = Promise.resolve();
  readonly #call: Call;
  readonly #reader: InventoryReader;
  readonly #hide: (state: unknown) => unknown;
  /** The node to ask. Undefined: all nodes. */
  #node: NodeId | undefined;
  /** An entity may move. */
  readonly #isEntity: boolean;
  readonly #waiting: unknown[] = [];
  /** The last steps up to the last line. Null before the first line. */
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
    // Only machines have steps.
    if (value === undefined) return printer.change(this.#hide(state));
    const steps = await this.#steps();
    // The machine may have gone on since this state.
    const own = steps.findLastIndex((step) => step.state === positionText(value));
    const first = this.#known === null ? own : firstNew(steps, this.#known);
    for (const [index, { event, state: passed }] of steps.entries()) {
      const isStep = event !== '' && event !== INIT_EVENT;
      // Steps within one state cannot be told from the step of this line.
      const isLeft = passed !== steps[index + 1]?.state;
      const isMissed = index >= first && index < own;
      if (isMissed && isStep && isLeft) printer.change({ event, value: passed });
    }
    printer.change(this.#hide(state));
    if (own >= first) this.#known = steps.slice(0, own + 1);
  }

  /** Empty while the instance is out of reach, and after its end. */
  async #steps(): Promise<readonly PastTransition[]> {
    const [view] = await findViews(this.#call, this.#reader, this.#node).catch(() => []);
    if (this.#isEntity) this.#node = NodeId.tryParse(view?.node);
    return view?.steps ?? [];
  }
}

/** The index of the first step after the known ones. Several steps may have the same time. */
function firstNew(steps: readonly PastTransition[], known: readonly PastTransition[]): number {
  const last = known.at(-1)?.at ?? Number.NEGATIVE_INFINITY;
  const count = (all: readonly PastTransition[]) => all.filter(({ at }) => at === last).length;
  return steps.filter(({ at }) => at < last).length + Math.min(count(steps), count(known));
}
