import type { ShardHost, StoreReach } from '../../../src/durable/ownership/shard-host.ts';
import {
  type ReadResult,
  randomId,
  type StoreSession,
  type Tag,
} from '../../../src/durable/store/entity-store.ts';
import { StoreError } from '../../../src/errors/stores.ts';
import type { Clock, Random } from '../../../src/ports.ts';

/** Bugs that can be injected into a node that serves keys. */
export type KeyMistake =
  | 'answers reads from memory'
  | 'answers reads under a lease by the date'
  | 'answers reads under a lease from the reply on'
  | 'answers reads under a lease that a pause prolongs'
  | 'answers reads when the store confirms the owner, whatever the tag';

/**
 * A request that adds a number to the list of a key, at most once. If `add` is null, it only reads
 * the list.
 */
export interface KeyRequest {
  readonly key: string;
  readonly shard: number;
  readonly add: number | null;
}

/** A number, and the epoch under which it was added. */
export type Added = readonly [number: number, epoch: number];

export type KeyAnswer =
  | { readonly type: 'done'; readonly list: readonly Added[] }
  | { readonly type: 'moved' }
  | { readonly type: 'failed' };

interface Waiting {
  readonly request: KeyRequest;
  readonly answer: (answer: KeyAnswer) => void;
}

interface Activation {
  readonly key: string;
  readonly shard: number;
  readonly life: number;
  readonly epoch: number;
  state: { readonly tag: Tag | null; readonly list: readonly Added[] } | null;
  waiting: Waiting[];
  running: Promise<void> | null;
}

export interface KeyServerOwnership {
  readonly leaseId: number | null;
  ownerOf(kind: string, shard: number): { readonly epoch: number };
  refused(kind: string, shard: number, epoch: number): void;
}

const COLUMNS = {
  state: 'on',
  since: 0,
  version: 1,
  halted: null,
  status: null,
  born: null,
  revision: null,
  attempts: 0,
};
/** Equal to the window after which a silent lease expires. */
const LEASE_MS = 4_000;

/**
 * Serves one kind as entities do: one statement at a time per key, with compare-and-swap on tags.
 */
export class KeyServer implements ShardHost {
  ownership: KeyServerOwnership | null = null;
  /** How long promises keep running in a shard that is about to be handed over. */
  promiseMs = 0;
  readonly told: string[] = [];
  /** The epochs of the shards that are served here. */
  readonly epochs = new Map<number, number>();
  reach: StoreReach = { state: 'reachable' };
  /** When the last reply to a renewal arrived, by the wall clock and by the monotonic clock. */
  leaseWallMs = 0;
  leaseMs = 0;
  /**
   * When the last confirmed renewal was sent, and the total time for which the process has been
   * paused.
   */
  leaseSentMs = 0;
  pausedMs = 0;
  readonly #kind: string;
  readonly #store: StoreSession;
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #mistake: KeyMistake | null;
  readonly #activations = new Map<string, Activation>();
  /**
   * By kind and shard, the time of the first call of `isQuiet`, which asks whether promises are
   * still running there.
   */
  readonly #askedAtMs = new Map<string, number>();

  constructor(
    kind: string,
    store: StoreSession,
    clock: Clock,
    random: Random,
    mistake: KeyMistake | null,
  ) {
    this.#kind = kind;
    this.#store = store;
    this.#clock = clock;
    this.#random = random;
    this.#mistake = mistake;
  }

  gained(kind: string, shard: number, epoch: number): void {
    this.told.push(`gained ${kind} ${shard} ${epoch}`);
    if (kind === this.#kind) this.epochs.set(shard, epoch);
  }

  lost(kind: string, shard: number): void {
    this.told.push(`lost ${kind} ${shard}`);
    this.#askedAtMs.delete(`${kind} ${shard}`);
    if (kind !== this.#kind) return;
    this.epochs.delete(shard);
    for (const activation of this.#in([shard])) this.#drop(activation);
  }

  isQuiet(kind: string, shard: number): boolean {
    const id = `${kind} ${shard}`;
    const sinceMs = this.#askedAtMs.get(id) ?? this.#clock.now();
    if (!this.#askedAtMs.has(id)) this.told.push(`prepare ${id}`);
    this.#askedAtMs.set(id, sinceMs);
    return this.#clock.now() - sinceMs >= this.promiseMs;
  }

  isAwake(_: string, shard: number): boolean {
    return this.#in([shard]).length > 0;
  }

  kept(kind: string, shard: number): void {
    this.told.push(`kept ${kind} ${shard}`);
    this.#askedAtMs.delete(`${kind} ${shard}`);
  }

  async finish(kind: string, shards: readonly number[]): Promise<void> {
    this.told.push(`finish ${kind} ${shards.join()}`);
    if (kind === this.#kind) await Promise.all(this.#in(shards).map(({ running }) => running));
  }

  moved(): void {}

  reached(reach: StoreReach): void {
    this.reach = reach;
  }

  serve(request: KeyRequest): Promise<KeyAnswer> {
    const { ownership } = this;
    const life = ownership?.leaseId ?? null;
    if (!ownership || life === null) return Promise.resolve({ type: 'moved' });
    const { key, shard } = request;
    const { epoch } = ownership.ownerOf(this.#kind, shard);
    const activation = this.#activations.get(key) ?? {
      key,
      shard,
      life,
      epoch,
      state: null,
      waiting: [],
      running: null,
    };
    this.#activations.set(key, activation);
    return new Promise((answer) => {
      activation.waiting.push({ request, answer });
      activation.running ??= this.#run(activation).finally(() => {
        activation.running = null;
      });
    });
  }

  async #run(activation: Activation): Promise<void> {
    while (activation.waiting.length > 0) {
      const batch = activation.waiting.splice(0);
      const answer = await this.#answer(activation, batch).catch((error): KeyAnswer => {
        if (!StoreError.is(error)) throw error;
        activation.state = null;
        return { type: 'failed' };
      });
      for (const waiting of batch) waiting.answer(answer);
    }
  }

  async #answer(activation: Activation, batch: readonly Waiting[]): Promise<KeyAnswer> {
    const { key, shard, life, epoch } = activation;
    const name = { kind: this.#kind, key, shard, life };
    for (;;) {
      let isConfirmed = false;
      if (activation.state === null) {
        const read = await this.#store.read({ ...name, was: null });
        if (!read.isMine) return this.#refused(activation);
        activation.state = { tag: read.tag, list: listIn(read) };
        isConfirmed = true;
      }
      const { tag: was, list } = activation.state;
      const wanted = new Set(batch.map(({ request: { add } }) => add));
      const added = [...wanted].flatMap((add): readonly Added[] =>
        add === null || list.some(([number]) => number === add) ? [] : [[add, epoch]],
      );
      if (added.length > 0) {
        const next = { tag: randomId(this.#random), list: [...list, ...added] };
        const body = Buffer.from(JSON.stringify(next.list));
        const { tag } = next;
        const rest = { due: null, columns: COLUMNS, once: [] };
        if (await this.#store.write({ ...name, was, tag, body, ...rest })) {
          activation.state = next;
          return { type: 'done', list: next.list };
        }
        activation.state = null;
        continue;
      }
      if (isConfirmed || this.#trustsMemory()) return { type: 'done', list };
      const read = await this.#store.read({ ...name, was });
      if (!read.isMine) return this.#refused(activation);
      if (read.tag === was || this.#trustsOwner) return { type: 'done', list };
      activation.state = null;
    }
  }

  get #trustsOwner(): boolean {
    return this.#mistake === 'answers reads when the store confirms the owner, whatever the tag';
  }

  #trustsMemory(): boolean {
    if (this.#mistake === 'answers reads from memory') return true;
    if (this.#mistake === 'answers reads under a lease by the date') {
      return this.#clock.wallNow() - this.leaseWallMs < LEASE_MS;
    }
    if (this.#mistake === 'answers reads under a lease from the reply on') {
      return this.#clock.now() - this.leaseMs < LEASE_MS;
    }
    if (this.#mistake === 'answers reads under a lease that a pause prolongs') {
      return this.#clock.now() - this.pausedMs - this.leaseSentMs < LEASE_MS;
    }
    return false;
  }

  #refused(activation: Activation): KeyAnswer {
    this.#drop(activation);
    this.ownership?.refused(this.#kind, activation.shard, activation.epoch);
    return { type: 'moved' };
  }

  #drop(activation: Activation): void {
    if (this.#activations.get(activation.key) === activation) {
      this.#activations.delete(activation.key);
    }
    for (const { answer } of activation.waiting.splice(0)) answer({ type: 'moved' });
  }

  #in(shards: readonly number[]): readonly Activation[] {
    return [...this.#activations.values()].filter(({ shard }) => shards.includes(shard));
  }
}

function listIn({ body }: ReadResult): readonly Added[] {
  return body === null ? [] : JSON.parse(Buffer.from(body).toString());
}
