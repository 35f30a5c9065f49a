/** How far a long command has got, on standard error. */
import { systemClock } from '../../system/clock.ts';
import { type Output, printable } from './printer.ts';

/**
 * The least time between two updates: on a terminal, where each replaces the last, and in a log,
 * where each adds a line.
 */
const TERMINAL_MS = 200;
const LOG_MS = 5_000;

export class ProgressLine {
  readonly #output: Output;
  #shownAt = systemClock.now();
  #isShown = false;
  readonly #isSilent: boolean;

  /** With `isSilent`, nothing is printed. Pass it when standard error must contain only JSON. */
  constructor(output: Output, isSilent = false) {
    this.#output = output;
    this.#isSilent = isSilent;
  }

  show(text: string): void {
    const { isTTY } = this.#output;
    const now = systemClock.now();
    if (this.#isSilent || now - this.#shownAt < (isTTY ? TERMINAL_MS : LOG_MS)) return;
    this.#shownAt = now;
    this.clear();
    this.#isShown = isTTY === true;
    this.#output.write(`${printable(text)}${isTTY ? '' : '\n'}`);
  }

  readonly clear = (): void => {
    if (this.#isShown) this.#output.write('\r\u001b[K');
    this.#isShown = false;
  };
}
