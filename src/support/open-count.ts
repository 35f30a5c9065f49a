/** Counts unfinished pieces of work that may end in any order. */
export class OpenCount {
  size = 0;
  /** Those that have begun after `mark`, or -1 before that call. */
  #later = -1;

  /** Returns the function that ends the piece. */
  add(): () => void {
    const step = Number(this.#later >= 0);
    this.size += 1;
    this.#later += step;
    return () => {
      this.size -= 1;
      this.#later -= step;
    };
  }

  /** Returns a function that says whether a piece from before the first call is unfinished. */
  mark(): () => boolean {
    this.#later = Math.max(0, this.#later);
    return () => this.size > this.#later;
  }
}
