import { sequence } from '../../../src/machine.ts';

export const ALWAYS = { mayFail: 'always', retries: 0 } as const;

export class Printer {
  isDown = true;
  /** The number at the end of each idempotency key, and the attempt. */
  readonly calls: string[] = [];
  readonly pass = async ({ key, attempt }: { key: string; attempt: number }) => {
    this.calls.push(`${key.replace(/.*#/, '#')} ${attempt}`);
  };
  readonly print: Printer['pass'] = async (args) => {
    await this.pass(args);
    if (this.isDown) throw new Error('out of paper');
  };
  job(options: object = {}, name: 'print' | 'press' = 'print') {
    return sequence()
      .step('render', this.pass)
      .step(name, this.print, { ...ALWAYS, ...options })
      .step('ship', this.pass)
      .done();
  }
}
