/** How far a long command has got, on standard error. */
import { systemClock } from '../../system/clock.ts';
import { type Output, printable } from './printer.ts';

/** Between two lines of progress: on a terminal, which replaces the line, and in a log. */
const TERMINAL_MS = 200;
const LOG_MS = 5_000;

export class ProgressLine {
  readonly #output: Output;
  #shownAt = systemClock.now();
  #isShown = false;
  readonly #isSilent: boolean;

  /** `isSilent`: standard error is for lines of JSON. */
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

/** `1 entity`, `20,000 entities`. */
export function counted(count: number, one: string, several = `${one}s`): string {
  return `${count.toLocaleString('en')} ${count === 1 ? one : several}`;
}
