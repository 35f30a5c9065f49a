import type { ShardingError } from '../../src/errors/sharding.ts';
import type { Carrier, OnAnswer, RequestFrame } from '../../src/sharding/requests/carrier.ts';

/**
 * A carrier without deliveries of its own. The test decides when and how often each request gets an
 * answer.
 */
export class Puppet implements Carrier {
  readonly sent: RequestFrame[] = [];
  readonly cancelled: number[] = [];
  answered: OnAnswer = () => {};
  refusal: ShardingError | null = null;

  open(answered: OnAnswer): void {
    this.answered = answered;
  }

  send(frame: RequestFrame): ShardingError | null {
    if (this.refusal === null) this.sent.push(frame);
    return this.refusal;
  }

  cancel(exchange: number): void {
    this.cancelled.push(exchange);
  }

  async subscribe(): Promise<() => Promise<void>> {
    return async () => {};
  }

  async close(): Promise<void> {}
}
