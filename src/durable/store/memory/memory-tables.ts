import { DURABLE } from '../../../limits.ts';
import { ByKind } from '../../containers/by-kind.ts';
import type {
  DueEntity,
  EntityName,
  EntityQuery,
  EntityRow,
  KindTotals,
  Life,
  LifeRow,
  ReadAnswer,
  ReadRequest,
  Renewal,
  Served,
  ShardClaim,
  ShardName,
  ShardRow,
  StateTotal,
  StoredAnswer,
  WriteRequest,
} from '../entity-store.ts';
import { Row } from './row.ts';

interface ShardState extends ShardClaim {
  readonly life: Life | null;
}

/** The tables of one cluster. Each method corresponds to a statement on a database. */
export class MemoryTables {
  readonly #lives = new Map<Life, LifeRow>();
  readonly #ended = new Set<Life>();
  readonly #shards = new ByKind<number, ShardState>();
  readonly #entities = new ByKind<string, Row>();
  /** By the entity, then by the id of the answer. */
  readonly #once = new Map<string, Map<string, StoredAnswer>>();

  join(life: Life, name: string, serves: readonly Served[], shards: number): void {
    for (const { kind } of serves) {
      for (let shard = 0; shard < shards; shard += 1) {
        const row = this.#shards.get(kind, shard) ?? { kind, shard, epoch: 0, life: null };
        this.#shards.set(kind, shard, row);
      }
    }
    if (this.#ended.has(life)) return;
    const beat = this.#lives.get(life)?.beat ?? 0;
    this.#lives.set(life, { life, name, beat, serves: serves.map((each) => ({ ...each })) });
  }

  renew(life: Life): Renewal {
    const row = this.#lives.get(life);
    if (row !== undefined) this.#lives.set(life, { ...row, beat: row.beat + 1 });
    return { isMine: row !== undefined, lives: [...this.#lives.values()] };
  }

  end(life: Life, beat: number | null): boolean {
    const row = this.#lives.get(life);
    if (row !== undefined && beat !== null && row.beat !== beat) return false;
    this.#lives.delete(life);
    this.#ended.add(life);
    return true;
  }

  shards(): readonly ShardRow[] {
    return this.#shards.values().map((row) => {
      const { kind, shard, epoch, life } = row;
      return { kind, shard, epoch, life, isFree: this.#isFree(row) };
    });
  }

  claim(life: Life, shards: readonly ShardClaim[]): readonly ShardClaim[] {
    return this.#hand(life, shards, (row) => this.#isFree(row));
  }

  give(to: Life, shards: readonly ShardClaim[]): readonly ShardClaim[] {
    return this.#hand(to, shards, () => true);
  }

  read(request: ReadRequest): ReadAnswer {
    const { kind, key, was, once = [] } = request;
    const row = this.#entities.get(kind, key);
    const answers = this.#once.get(idOf(kind, key));
    return {
      isMine: this.#owns(request),
      tag: row?.tag ?? null,
      body: row === undefined || row.tag === was ? null : row.body,
      once: [...new Set(once)].flatMap((each) => {
        const answer = answers?.get(each);
        return answer === undefined ? [] : [copyOf(answer)];
      }),
    };
  }

  write(request: WriteRequest): boolean {
    const { kind, key, once } = request;
    const present = this.#entities.get(kind, key);
    const tag = present?.tag ?? null;
    if (!this.#owns(request) || tag !== request.was) return false;
    (present ?? this.#entities.set(kind, key, new Row(request))).write(request);
    if (once.length === 0) return true;
    const id = idOf(kind, key);
    const answers = this.#once.get(id) ?? new Map<string, StoredAnswer>();
    this.#once.set(id, answers);
    for (const answer of once) answers.set(answer.id, copyOf(answer));
    return true;
  }

  due(shards: readonly ShardName[], before: number, limit: number): readonly DueEntity[] {
    const wanted = new Set(shards.map(({ kind, shard }) => idOf(kind, shard)));
    return this.#entities
      .values()
      .flatMap(({ kind, key, shard, due }) =>
        due !== null && due < before && wanted.has(idOf(kind, shard))
          ? [{ kind, key, shard, due }]
          : [],
      )
      .sort((a, b) => a.due - b.due)
      .slice(0, limit);
  }

  nextDue(after: number): number | null {
    let next: number | null = null;
    for (const { due } of this.#entities.values()) {
      if (due !== null && due > after && (next === null || due < next)) next = due;
    }
    return next;
  }

  list({ kind, limit, ...only }: EntityQuery): readonly EntityRow[] {
    const { states, before = Number.POSITIVE_INFINITY, text = '', isHalted, after } = only;
    return this.#present(kind)
      .map(({ key, due, columns }) => ({ key, due, ...columns }))
      .filter(({ state, since }) => states?.includes(state) !== false && since < before)
      .filter(({ key, halted }) => key.includes(text) && (!isHalted || halted !== null))
      .filter((row) => after === undefined || byAge(row, after) > 0)
      .sort(byAge)
      .slice(0, limit);
  }

  states(kind: string): readonly string[] {
    return [...new Set(this.#present(kind).map(({ columns }) => columns.state))];
  }

  count(kind: string): KindTotals {
    const states = new Map<string, StateTotal>();
    const present = this.#present(kind);
    for (const { columns } of present) {
      const { state, since } = columns;
      const { count, since: oldest } = states.get(state) ?? { count: 0, since };
      states.set(state, { state, count: count + 1, since: Math.min(oldest, since) });
    }
    const halted = present.filter(({ columns }) => columns.halted !== null).length;
    return { states: [...states.values()], halted };
  }

  #present(kind: string): readonly Row[] {
    return this.#entities.values().filter((row) => row.kind === kind && row.length !== null);
  }

  clean(before: number): number {
    let removed = 0;
    for (const { kind, key, length, columns } of this.#entities.values()) {
      if (removed === DURABLE.maxCleaned) break;
      const isOld = length === null && columns.since < before;
      if (isOld && this.#entities.delete(kind, key)) removed += 1;
    }
    for (const [entity, answers] of this.#once) {
      for (const [id, { until }] of answers) {
        if (until < before && answers.delete(id)) removed += 1;
      }
      if (answers.size === 0) this.#once.delete(entity);
    }
    return removed;
  }

  #hand(
    to: Life,
    shards: readonly ShardClaim[],
    allowed: (row: ShardState) => boolean,
  ): readonly ShardClaim[] {
    if (!this.#lives.has(to)) return [];
    return shards.flatMap(({ kind, shard, epoch }) => {
      const row = this.#shards.get(kind, shard);
      if (row === undefined || row.epoch !== epoch || !allowed(row)) return [];
      this.#shards.set(kind, shard, { ...row, life: to, epoch: epoch + 1 });
      return [{ kind, shard, epoch: epoch + 1 }];
    });
  }

  #isFree({ life }: ShardState): boolean {
    return life === null || !this.#lives.has(life);
  }

  #owns({ kind, shard, life }: EntityName): boolean {
    return this.#shards.get(kind, shard)?.life === life;
  }
}

/** Texts hold no NUL. */
function idOf(kind: string, rest: string | number): string {
  return `${kind}\0${rest}`;
}

function byAge(a: Pick<EntityRow, 'since' | 'key'>, b: Pick<EntityRow, 'since' | 'key'>): number {
  return a.since - b.since || compareBytes(a.key, b.key);
}

/** As databases order texts; code units have another order beyond U+FFFF. */
function compareBytes(a: string, b: string): number {
  return Buffer.compare(Buffer.from(a), Buffer.from(b));
}

function copyOf(answer: StoredAnswer): StoredAnswer {
  return { ...answer, answer: new Uint8Array(answer.answer) };
}
