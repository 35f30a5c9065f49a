/** What the hosted entities of one quick search share. */
import { RecordForm } from '../../../durable/executor/record-form.ts';
import type { StepArgs } from '../../../durable/machine/attempts.ts';
import { InertReferences } from '../../../durable/versions/inert-references.ts';
import { systemClock } from '../../../system/clock.ts';
import type { FakedStep } from '../core/faked-kinds.ts';
import { formatError } from '../core/format.ts';
import type { Traits } from './traits.ts';

export class Environment {
  readonly traits: Traits;
  readonly references = new InertReferences();
  readonly form = new RecordForm(this.references.codec);
  /** The entity that is processing an input. The attempts of steps find their entity here. */
  current: { attempt(step: FakedStep, args: StepArgs<unknown>): Promise<unknown> } | null = null;
  readonly #numbers = new Map<string, number>();
  readonly #ids = new Map<object, number>();

  constructor(traits: Traits) {
    this.traits = traits;
  }

  /** Interns a key: equal keys get the same number. */
  numberOf(key: string): number {
    const number = this.#numbers.get(key) ?? this.#numbers.size;
    this.#numbers.set(key, number);
    return number;
  }

  /** A number that identifies the object. */
  idOf(object: object): number {
    const id = this.#ids.get(object) ?? this.#ids.size;
    this.#ids.set(object, id);
    return id;
  }

  /**
   * Encodes a value. If that is impossible, the search falls back to the full simulation, with
   * `what` naming the value in the reason.
   */
  encode(what: string, value: unknown): Uint8Array {
    try {
      return this.form.outside.write(value);
    } catch (error) {
      this.traits.fallBack(`${what} is not plain data: ${formatError(error)}`);
      return this.form.outside.write(undefined);
    }
  }

  decode(bytes: Uint8Array): unknown {
    return this.form.outside.read(bytes);
  }

  /** @throws TraitsChanged */
  assertUnchanged(): void {
    if (this.references.takeRefusal()) this.traits.fallBack('a stored reference is called');
    this.traits.assertUnchanged();
  }
}

/** Resolves when all other promise callbacks have run. Call it from a promise callback. */
export function drain(): Promise<void> {
  return new Promise((resolve) => systemClock.endOfTurn(resolve));
}
