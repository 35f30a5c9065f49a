// Decides when an injected fault explains what was observed. Faults can explain delays, failed
// calls and repeated effects. They never explain a wrong order, or an event that ran twice or was
// lost.

/** After a fault, nodes need this long to find each other, and to take over entities. */
const RECOVERY_MS = 20_000;
/**
 * Within this much continuous time without a fault or a halt, a message must arrive, and a due
 * delay or invocation must end.
 */
const PATIENCE_MS = 15_000;
/** A generous bound on the round trip of a call in a healthy cluster. */
export const WAY_MS = 1_000;
/** The default time limit of a call. */
export const TIMEOUT_MS = 10_000;

export class Weather {
  #diary;
  #faults;
  /**
   * By entity: the periods in which it may be halted, each from a delayed event that threw to the
   * end of the next `retry` or `forget`.
   */
  #halts = new Map();

  constructor(diary) {
    this.#diary = diary;
    this.#faults = diary.faults.map(({ type, from, to }) => ({ type, from, to: to + RECOVERY_MS }));
    for (const { entity, at } of diary.fuses) {
      const cure = diary.calls.find(
        (call) =>
          call.entity === entity &&
          call.at > at &&
          ['retry', 'forget'].includes(call.how) &&
          'value' in call,
      );
      const halt = { from: at, to: cure?.endedAt ?? Number.POSITIVE_INFINITY };
      this.#halts.set(entity, [...this.#haltsOf(entity), halt]);
    }
  }

  /** Whether a fault, or one of the given types, had an effect between the two times. */
  hasFault(from, to, types) {
    const faults = this.#faults.filter(({ type }) => types?.includes(type) ?? true);
    return faults.some(overlaps(from, to));
  }

  mayBeHalted(entity, from, to) {
    return this.#haltsOf(entity).some(overlaps(from, to));
  }

  isFair(entity, from, to) {
    return !this.hasFault(from, to) && !this.mayBeHalted(entity, from, to);
  }

  /**
   * When a delay or invocation of the entity is due to end. Under a limit, that counts from the
   * start of its last attempt.
   */
  afterQueue({ id, due }) {
    const attempt = this.#diary.attempts.findLast((each) => each.hasLimit && each.id === id);
    return attempt ? Math.max(due, attempt.at + attempt.ms) : due;
  }

  /** By when the entity must have done what became due at that time. */
  deadline(entity, due) {
    const excuses = [...this.#faults, ...this.#haltsOf(entity)].sort((a, b) => a.from - b.from);
    let fairFrom = due;
    for (const { from, to } of excuses) {
      if (from <= fairFrom + PATIENCE_MS) fairFrom = Math.max(fairFrom, to);
    }
    return fairFrom + PATIENCE_MS;
  }

  /** Whether a process, or the given one, was killed between the two times. */
  hasKill(from, to, process) {
    return this.#diary.exits.some(
      (exit) =>
        exit.isKilled &&
        exit.at >= from &&
        exit.at <= to &&
        exit.process === (process ?? exit.process),
    );
  }

  hasExited(process) {
    return this.#diary.exits.some((exit) => exit.process === process);
  }

  #haltsOf(entity) {
    return this.#halts.get(entity) ?? [];
  }
}

function overlaps(from, to) {
  return (span) => span.from <= to && span.to >= from;
}
