import { setImmediate } from 'node:timers/promises';
import type {
  NatsConnection,
  NatsMessage,
} from '../../../../src/sharding/carriers/nats/connection.ts';

type Callback = (error: Error | null, message: NatsMessage) => void;

/** A server controlled by the test. */
export class StagedConnection implements NatsConnection {
  info = { max_payload: 1_048_576 };
  reads = true;
  readonly published: string[] = [];
  readonly payloads: Uint8Array[] = [];
  readonly callbacks = new Map<string, Callback>();
  #tell: (status: { readonly type: string }) => void = () => {};
  readonly #never = new Promise<void>(() => {});
  #isClosed = false;
  #close: () => void = () => {};
  readonly #closed = new Promise<void>((resolve) => {
    this.#close = resolve;
  });

  publish(subject: string, payload: Uint8Array): void {
    this.published.push(subject);
    this.payloads.push(payload);
  }

  subscribe(subject: string, { callback }: { callback: Callback }) {
    this.callbacks.set(subject, callback);
    return { unsubscribe: () => {}, drain: async () => {} };
  }

  flush(): Promise<void> {
    return this.reads ? Promise.resolve() : this.#never;
  }

  async *status() {
    for (;;) {
      yield await new Promise<{ readonly type: string }>((resolve) => {
        this.#tell = resolve;
      });
    }
  }

  async tell(type: string): Promise<void> {
    this.#tell({ type });
    await setImmediate();
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#close();
  }

  closed = () => this.#closed;
  isClosed = () => this.#isClosed;
  getServer = () => 'staged';
}
