import { createHash } from 'node:crypto';
import type { Keys } from '../../ports.ts';

/** The number of sessions authenticated with one secret. */
export interface SecretUse {
  /**
   * The secret's index in `clusterSecret` or `setSecrets`. Null for all secrets that were removed.
   */
  readonly index: number | null;
  readonly sessions: number;
}

/** The accepted secrets, stretched into pre-shared keys. The first signs, and all are accepted. */
export class SecretRing {
  readonly #keys: Keys;
  readonly #clusterName: string;
  psks: readonly Uint8Array[] = [];
  /** Whether a secret ends with white space, for example with the line break of a file. */
  hasSpace = false;
  #ids: readonly string[] = [];

  constructor(keys: Keys, clusterName: string, secrets: readonly Uint8Array[]) {
    this.#keys = keys;
    this.#clusterName = clusterName;
    this.replace(secrets);
  }

  accepts(id: string | null): boolean {
    return id === null ? this.#ids.length === 0 : this.#ids.includes(id);
  }

  /** Whether a stretched secret is still accepted. The secrets may change during a handshake. */
  acceptsKey(psk: Uint8Array | null): boolean {
    return this.accepts(psk && secretIdOf(psk));
  }

  isPreferred(id: string | null): boolean {
    return id === (this.#ids[0] ?? null);
  }

  /** Returns a row per accepted secret, in order, and one more while retired secrets are in use. */
  use(sessions: Iterable<{ readonly secretId: string | null }>): readonly SecretUse[] {
    const used = Array.from(sessions, ({ secretId }) => secretId);
    const countOf = (id: string) => used.filter((one) => one === id).length;
    const rows = this.#ids.map((id, index) => ({ index, sessions: countOf(id) }));
    const retired = used.filter((id) => !this.accepts(id)).length;
    return retired > 0 && rows.length > 0 ? [...rows, { index: null, sessions: retired }] : rows;
  }

  replace(secrets: readonly Uint8Array[]): void {
    this.psks = secrets.map((secret) => this.#keys.stretch(secret, this.#clusterName));
    this.#ids = this.psks.map(secretIdOf);
    this.hasSpace = secrets.some((secret) => /\s$/.test(Buffer.from(secret).toString('latin1')));
  }
}

/** A cache of ids, since nearly all sessions use the same secret. */
const ids = new WeakMap<Uint8Array, string>();

/** Identifies a stretched secret without revealing it. */
export function secretIdOf(psk: Uint8Array): string {
  const known = ids.get(psk);
  if (known !== undefined) return known;
  const id = createHash('sha256').update(psk).digest('hex').slice(0, 16);
  ids.set(psk, id);
  return id;
}
