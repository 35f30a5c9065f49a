import { Observable } from 'rxjs';
import { FailurePacer } from '../actors/refs/failure-pacer.ts';
import { InvalidArgumentError } from '../errors/actors.ts';
import type { Clock } from '../ports.ts';
import { DONE } from './stream-items.ts';
import type { StreamReader } from './stream-reader.ts';

/** The key under which RxJS and XState look for the observable of an object. */
const OBSERVABLE: unique symbol = (Symbol.observable ?? '@@observable') as never;

/** The type of the items of a method's result. A result that is no stream is the only item. */
export type StreamItem<TResult> = TResult extends AsyncIterable<infer TItem> ? TItem : TResult;

/** A call that has begun. `done` settles once all its items have arrived. */
export interface BegunCall {
  readonly done: Promise<unknown>;
  readonly clock: Clock;
}

type Begin = (mayHold: boolean) => BegunCall;

interface ItemIterator<TItem> extends AsyncIterableIterator<TItem> {
  return(): Promise<IteratorResult<TItem, undefined>>;
}

const pacers = new WeakMap<Clock, FailurePacer>();

/**
 * The items of one call of `service.stream`. Read them with `for await`, or with `from` of RxJS.
 * The call begins at the first read, and stays open until it ends or you leave it.
 *
 * A stream has one loop or one subscription, and a second one throws an `InvalidArgumentError`. A
 * loop ends normally only if the method has ended and every item was read.
 */
export class ServiceStream<TItem> implements AsyncIterable<TItem> {
  readonly #service: string;
  readonly #reader: StreamReader;
  #begin: Begin | undefined;
  #direct: ItemIterator<TItem> | undefined;
  #isTaken = false;
  /** Set if a response forwards the stream. Its client must learn of a stop. @internal */
  isForwarded = false;

  /** @internal */
  constructor(service: string, reader: StreamReader, begin: Begin) {
    this.#service = service;
    this.#reader = reader;
    this.#begin = begin;
  }

  /**
   * Reads one item. A loop may read the rest, so a gateway can wait for the first item before it
   * sends its status.
   */
  next(): Promise<IteratorResult<TItem, undefined>> {
    this.#direct ??= this.#iterator();
    return this.#direct.next();
  }

  /** Cancels the call. A loop that is still reading throws an `AskError`, as after an abort. */
  return(): Promise<IteratorResult<TItem, undefined>> {
    this.#direct ??= this.#iterator();
    return this.#direct.return();
  }

  [Symbol.asyncIterator](): AsyncIterableIterator<TItem> {
    if (this.#isTaken) {
      const error = new InvalidArgumentError('a stream is one call, and can be read only once');
      const hint = 'Call `stream` again for another call. With RxJS, wrap that in `defer`.';
      throw Object.assign(error, { hint });
    }
    this.#isTaken = true;
    return this.#iterator();
  }

  /** Without this, RxJS would notice an unsubscription only at the next item. @internal */
  [OBSERVABLE](): Observable<TItem> {
    return new Observable<TItem>((subscriber) => {
      const iterator = this[Symbol.asyncIterator]();
      const copy = async () => {
        for await (const item of iterator) subscriber.next(item);
        subscriber.complete();
      };
      copy().catch((error: unknown) => subscriber.error(error));
      return () => void iterator.return?.();
    });
  }

  #iterator(): ItemIterator<TItem> {
    const reader = this.#reader;
    let hasReturned = false;
    const iterator: ItemIterator<TItem> = {
      [Symbol.asyncIterator]: () => iterator,
      next: () => {
        if (hasReturned) return Promise.resolve(DONE);
        if (this.#begin) this.#beginCall(this.#begin);
        return reader.read(iterator) as Promise<IteratorResult<TItem, undefined>>;
      },
      return: () => {
        hasReturned = true;
        reader.cancel();
        reader.items.release(iterator);
        return Promise.resolve(DONE);
      },
    };
    return iterator;
  }

  #beginCall(begin: Begin): void {
    this.#begin = undefined;
    const { items } = this.#reader;
    const { done, clock } = begin(!this.isForwarded);
    const pacer = pacers.get(clock) ?? new FailurePacer(clock);
    pacers.set(clock, pacer);
    // A call without a replica fails without any I/O, so an endless retry would block the process.
    const paced = pacer.attempt(this.#service);
    done.then(
      () => items.hasEnded || items.end({}),
      (error: unknown) => paced(() => items.end({ error })),
    );
  }
}
