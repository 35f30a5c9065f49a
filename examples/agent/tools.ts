/** What the model may call. Both tools only pretend to work. */
import { setTimeout as sleep } from 'node:timers/promises';
import { z } from 'zod';

interface RunArgs {
  /** The idempotency key of the call. */
  readonly key: string;
  readonly signal: AbortSignal;
  /** Shows a status in the page. */
  report(status: string): void;
}

interface Tool<TInput> {
  readonly description: string;
  readonly inputSchema: z.ZodType<TInput>;
  /** For each tool with an effect. Its calls wait for the user, and `stop` lets them end. */
  readonly needsApproval?: boolean;
  run(input: TInput, args: RunArgs): Promise<string>;
}

export type Tools = Readonly<Record<string, Tool<unknown>>>;

export const defineTool = <TInput>(tool: Tool<TInput>) => tool;

export const tools: Tools = {
  search: defineTool({
    description: 'Searches the orders of the customer, or the manuals',
    inputSchema: z.object({ source: z.enum(['orders', 'manuals']) }),
    async run({ source }, { signal, report }) {
      for (let page = 1; page <= 10; page += 1) {
        report(`page ${page} of 10`);
        await sleep(source === 'orders' ? 200 : 300, undefined, { signal });
      }
      return `The ${source} have 2 matches.`;
    },
  }),
  refund: defineTool({
    description: 'Refunds an amount to the customer',
    inputSchema: z.object({ euros: z.number().positive().max(100) }),
    needsApproval: true,
    // Pass `key` to the payment provider, so that a repeated attempt pays nothing twice.
    run: async ({ euros }, { key }) => {
      console.log(`refund of ${euros} EUR with the key ${key}`);
      return `${euros} EUR were refunded.`;
    },
  }),
};
