import type { ActorRefLike, InspectionEvent } from 'xstate';
import { fieldsOf } from '../../fields.ts';
import { secretsOfActor } from '../../redaction/quoted-secrets.ts';
import { type IsSecret, secretsIn } from '../../redaction/redaction.ts';

/** An error may appear a few transitions after the event or the step that it quotes. */
const MAX_UNSEARCHED = 4;
/** How many secrets are remembered after they have left an entity's state. */
const MAX_FORMER_SECRETS = 100;

/**
 * The secrets that the errors of one entity may quote. Searching a large context is slow, so the
 * recent events and snapshots are searched only when an inspector is about to receive an error.
 */
export class RecentSecrets {
  readonly #root: ActorRefLike;
  readonly #isSecret: IsSecret;
  readonly #events: object[] = [];
  readonly #snapshots: object[] = [];
  readonly #searched = new WeakSet<object>();
  /** The latest come first. */
  #found: readonly string[] = [];

  constructor(root: ActorRefLike, isSecret: IsSecret) {
    this.#root = root;
    this.#isSecret = isSecret;
  }

  note(inspected: InspectionEvent): void {
    const { event, snapshot } = fieldsOf(inspected);
    this.#keep(this.#events, event);
    this.#keep(this.#snapshots, snapshot);
  }

  readonly find = (): readonly string[] => {
    try {
      this.#keep(this.#snapshots, this.#root.getSnapshot());
    } catch {
      // An actor that is being created has no snapshot yet.
    }
    const current = new Set([
      ...this.#search(this.#events, secretsIn),
      ...this.#search(this.#snapshots, secretsOfActor),
    ]);
    if (current.size === 0) return this.#found;
    const former = this.#found.filter((secret) => !current.has(secret));
    this.#found = [...current, ...former.slice(0, MAX_FORMER_SECRETS)];
    return this.#found;
  };

  #keep(list: object[], value: unknown): void {
    if (typeof value !== 'object' || value === null) return;
    if (this.#searched.has(value) || list.includes(value)) return;
    if (list.push(value) > MAX_UNSEARCHED) list.shift();
  }

  #search(list: object[], secretsOf: typeof secretsOfActor): readonly string[] {
    return list.splice(0).flatMap((value) => {
      this.#searched.add(value);
      try {
        return secretsOf(value, this.#isSecret);
      } catch {
        // A getter of the application's value has thrown.
        return [];
      }
    });
  }
}
