import { types } from 'node:util';
import { Listeners } from '../../actors/association/listeners.ts';

/** Wraps a function of the application, so that its errors and rejections go to `failed`. */
export function guarded<Args extends readonly unknown[]>(
  run: (...args: Args) => unknown,
  failed: (error: unknown) => void,
): (...args: Args) => void {
  return (...args) => {
    try {
      const returned = run(...args);
      if (types.isPromise(returned)) returned.catch(failed);
    } catch (error) {
      failed(error);
    }
  };
}

/** A list of the application's callbacks. Their errors and rejections go to `failed`. */
export class Callbacks<Args extends readonly unknown[]> {
  readonly #failed: (error: unknown) => void;
  readonly #listeners = new Listeners<Args>();

  constructor(failed: (error: unknown) => void) {
    this.#failed = failed;
  }

  /** Returns a function to remove the callback. */
  add(callback: (...args: Args) => unknown): () => void {
    if (typeof callback !== 'function') throw new TypeError('the handler must be a function');
    const call = guarded(callback, this.#failed);
    return this.#listeners.add((args) => call(...args));
  }

  call(...args: Args): void {
    this.#listeners.notify(args);
  }
}
