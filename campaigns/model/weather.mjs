// Says when the cluster had an excuse. Faults excuse waiting, failed calls and repeated effects.
// They never excuse a wrong order, a doubled event or a lost one.

/** After a fault, nodes need this long to find each other, and to take over entities. */
const RECOVERY_MS = 20_000;
/** In so much fair time without a break, a message has to arrive, and own work has to end. */
const PATIENCE_MS = 15_000;
/** The way of a call and of its answer through a healthy cluster takes far less. */
export const WAY_MS = 1_000;
/** The default time limit of a call. */
export const TIMEOUT_MS = 10_000;

export class Weather {
  #diary;
  #faults;
  /** By entity: from a delayed event that threw to the end of the next `retry` or `forget`. */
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

  /** When own work is due. Under a limit, that counts from the start of its last attempt. */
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
