import type { ReadRequest, ReadResult, StoreSession, WriteRequest } from './entity-store.ts';
import type { FeedTransaction } from './feed-session.ts';
import {
  type Call,
  methodsFor,
  OPERATION_NAMES,
  OPERATIONS,
  type OperationName,
} from './operations.ts';

const HANDWRITTEN = ['read', 'write'] as const;

/** The names of the `CheckedSession` methods that are generated from `OPERATIONS`. */
export type Generated = Exclude<OperationName, (typeof HANDWRITTEN)[number]>;

const isGenerated = (name: OperationName): name is Generated =>
  !HANDWRITTEN.some((each) => each === name);

export interface CheckedSession extends Pick<StoreSession, Generated> {}

/**
 * The base class for a node's open connection to a built-in store. It validates each call, and the
 * subclass executes it.
 */
// biome-ignore lint/suspicious/noUnsafeDeclarationMerging: the static block adds these methods
export abstract class CheckedSession implements StoreSession {
  static {
    const methods = methodsFor(
      OPERATION_NAMES.filter(isGenerated),
      (call, session: CheckedSession) =>
        OPERATIONS[call.name].check ? session.#checkAndExecute(call) : session.execute(call),
    );
    Object.assign(CheckedSession.prototype, methods);
  }

  readonly id: string;
  readonly #store: string;

  /** `store` is the name of the store, for error messages. */
  constructor(store: string, id: string) {
    this.#store = store;
    this.id = id;
  }

  protected abstract execute<Name extends Generated>(call: Call<Name>): Promise<unknown>;

  abstract read(request: ReadRequest): Promise<ReadResult>;
  abstract write(request: WriteRequest): Promise<boolean>;
  abstract beginFeed(queue: string, limitMs: number): Promise<FeedTransaction>;
  abstract close(): Promise<void>;

  async #checkAndExecute<Name extends Generated>(call: Call<Name>): Promise<unknown> {
    OPERATIONS[call.name].check?.(call.args, this.#store);
    return this.execute(call);
  }
}
