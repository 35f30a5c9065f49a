/** The machine of the rooms and of the singleton, and the rules that each of them must keep. */
import { assign, createMachine, fromCallback } from 'xstate';
import { reply } from '../../src/machine.ts';

export const SINGLETON = 'tally';

export class Counters {
  /** The events that all machines have counted. */
  events = 0;
  /** The node that runs each machine. */
  readonly #nodes = new Map<string, string>();
  /** The count that each machine must have. */
  readonly #counts = new Map<string, number>();
  readonly #fail: (finding: string, text: string) => void;

  constructor(fail: (finding: string, text: string) => void) {
    this.#fail = fail;
  }

  nodeOf(key: string): string | undefined {
    return this.#nodes.get(key);
  }

  /** Expects the machines of a node that has crashed to start afresh. */
  crashed(node: string): void {
    for (const [key, on] of this.#nodes) {
      if (on !== node) continue;
      this.#nodes.delete(key);
      this.#counts.delete(key);
    }
  }

  machineOn(node: string) {
    const census = fromCallback<{ type: string }, string>(({ input: key }) => {
      const other = this.#nodes.get(key);
      if (other) this.#forked(key, `runs on ${other} and on ${node}`);
      this.#nodes.set(key, node);
      return () => this.#nodes.delete(key);
    });
    return createMachine(
      {
        types: {} as { context: { key: string; count: number }; input: string },
        context: ({ input }) => ({ key: input, count: 0 }),
        invoke: { id: 'census', src: 'census', input: ({ context }) => context.key },
        on: {
          add: {
            actions: [
              ({ context }) => this.#counted(context.key, context.count, node),
              assign({ count: ({ context }) => context.count + 1 }),
              reply(({ context }: { context: { count: number } }) => context.count),
            ],
          },
        },
      },
      { actors: { census } },
    );
  }

  #counted(key: string, count: number, node: string): void {
    const expected = this.#counts.get(key) ?? 0;
    if (count !== expected) this.#forked(key, `has ${count} events on ${node}, not ${expected}`);
    this.#counts.set(key, count + 1);
    this.events += 1;
  }

  #forked(key: string, text: string): void {
    this.#fail(
      key === SINGLETON ? 'the singleton is forked' : 'a room is forked',
      `${key} ${text}`,
    );
  }
}
