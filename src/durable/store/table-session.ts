import type { ListedNode, NodeEntry } from '../../ports.ts';
import type {
  DeadRow,
  DueEntity,
  EntityQuery,
  EntityRow,
  HistoryQuery,
  HistoryRow,
  InboxPlace,
  KindTotals,
  Life,
  ReadAnswer,
  ReadRequest,
  RelayBatch,
  Renewal,
  Served,
  ShardClaim,
  ShardName,
  ShardRow,
  StoreSession,
  WaitingKind,
  WaitingPage,
  WaitingQuery,
  WriteRequest,
} from './entity-store.ts';
import type { FeedLag, FeedTransaction, WaitingStep } from './feed-session.ts';
import type { DeadFilter, DeadTaking, PostedRow, TakenLetters } from './letters.ts';
import { listByFind } from './list.ts';
import type { Found, Search, ShapeNote, ShapeNotes, ShapeScan, SinceSearch } from './search.ts';
import {
  bytesOfMessage,
  checkBatch,
  checkDue,
  checkKind,
  checkLife,
  checkName,
  checkPlaces,
  checkPosted,
  checkQuery,
  checkSearch,
  checkWaiting,
  timeLimitMs,
} from './storable.ts';
import type {
  KindTrouble,
  StayQuery,
  Stays,
  TroubleQuery,
  VersionPage,
  VersionQuery,
} from './survey.ts';

export type Operation = Exclude<keyof StoreSession, 'id' | 'close' | 'beginFeed' | 'list'>;

/** The tables of one cluster in this process: each operation of a session, answered at once. */
export type Tables = {
  [Name in Operation]: (
    ...args: Parameters<StoreSession[Name]>
  ) => Awaited<ReturnType<StoreSession[Name]>>;
};

/** A session on `Tables`. It checks the arguments; a subclass decides when a statement runs. */
export abstract class TableSession implements StoreSession {
  readonly id: string;
  readonly #store: string;

  /** `store` names the store in errors. */
  constructor(store: string, id: string) {
    this.#store = store;
    this.id = id;
  }

  /** Runs the work as one transaction. `limitMs` replaces the usual time limit. */
  protected abstract run<Answer>(
    operation: Operation,
    work: (tables: Tables) => Answer,
    limitMs?: number,
  ): Promise<Answer>;

  abstract read(request: ReadRequest): Promise<ReadAnswer>;
  abstract write(request: WriteRequest): Promise<boolean>;
  abstract beginFeed(queue: string, limitMs: number): Promise<FeedTransaction>;
  abstract close(): Promise<void>;

  enlist(entry: NodeEntry): Promise<void> {
    return this.run('enlist', (tables) => tables.enlist(entry));
  }

  delist(uid: string): Promise<void> {
    return this.run('delist', (tables) => tables.delist(uid));
  }

  nodes(): Promise<readonly ListedNode[]> {
    return this.run('nodes', (tables) => tables.nodes());
  }

  async join(life: Life, name: string, serves: readonly Served[], shards: number): Promise<void> {
    checkLife(name, serves);
    return this.run('join', (tables) => tables.join(life, name, serves, shards));
  }

  renew(life: Life): Promise<Renewal> {
    return this.run('renew', (tables) => tables.renew(life));
  }

  end(life: Life, beat: number | null): Promise<boolean> {
    return this.run('end', (tables) => tables.end(life, beat));
  }

  shards(): Promise<readonly ShardRow[]> {
    return this.run('shards', (tables) => tables.shards());
  }

  claim(life: Life, shards: readonly ShardClaim[]): Promise<readonly ShardClaim[]> {
    return this.run('claim', (tables) => tables.claim(life, shards));
  }

  give(to: Life, shards: readonly ShardClaim[]): Promise<readonly ShardClaim[]> {
    return this.run('give', (tables) => tables.give(to, shards));
  }

  mark(life: Life): Promise<void> {
    return this.run('mark', (tables) => tables.mark(life));
  }

  async due(
    shards: readonly ShardName[],
    before: number,
    limit: number,
    after?: DueEntity,
  ): Promise<readonly DueEntity[]> {
    checkDue(shards, after);
    return this.run('due', (tables) => tables.due(shards, before, limit, after));
  }

  waitingKinds(): Promise<readonly WaitingKind[]> {
    return this.run('waitingKinds', (tables) => tables.waitingKinds());
  }

  async waiting(query: WaitingQuery): Promise<WaitingPage> {
    checkWaiting(query);
    return this.run('waiting', (tables) => tables.waiting(query));
  }

  async park(kind: string, places: readonly InboxPlace[]): Promise<number> {
    checkPlaces(kind, places);
    return this.run('park', (tables) => tables.park(kind, places));
  }

  async pack(kind: string, arrived: number | null, now: number): Promise<RelayBatch | null> {
    checkKind(kind);
    return this.run('pack', (tables) => tables.pack(kind, arrived, Math.ceil(now)));
  }

  async unpack(kind: string, source: string, batch: RelayBatch): Promise<void> {
    checkBatch(kind, source, batch, this.#store);
    const bytes = batch.rows.reduce((sum, row) => sum + bytesOfMessage(row), 0);
    const limitMs = timeLimitMs(bytes, batch.rows.length);
    return this.run('unpack', (tables) => tables.unpack(kind, source, batch), limitMs);
  }

  async history(query: HistoryQuery): Promise<readonly HistoryRow[]> {
    checkName(query);
    return this.run('history', (tables) => tables.history(query));
  }

  async keepHistory(kind: string, keepMs: number): Promise<void> {
    checkKind(kind);
    return this.run('keepHistory', (tables) => tables.keepHistory(kind, keepMs));
  }

  async post(row: PostedRow): Promise<void> {
    checkPosted(row, this.#store);
    return this.run('post', (tables) => tables.post(row), timeLimitMs(row.body.length, 1));
  }

  async deadLetters(
    kind: string,
    limit: number,
    filter: DeadFilter = {},
  ): Promise<readonly DeadRow[]> {
    checkQuery({ kind, limit, text: filter.key ?? '' });
    return this.run('deadLetters', (tables) => tables.deadLetters(kind, limit, filter));
  }

  async takeDead(taking: DeadTaking): Promise<TakenLetters> {
    checkQuery({ kind: taking.kind, limit: 0, text: taking.key ?? '' });
    return this.run('takeDead', (tables) => tables.takeDead(taking));
  }

  list(query: EntityQuery): Promise<readonly EntityRow[]> {
    return listByFind(this, query);
  }

  async states(kind: string): Promise<readonly string[]> {
    checkQuery({ kind, limit: 0 });
    return this.run('states', (tables) => tables.states(kind));
  }

  async count(kind: string): Promise<KindTotals> {
    checkQuery({ kind, limit: 0 });
    return this.run('count', (tables) => tables.count(kind));
  }

  async trouble(query: TroubleQuery): Promise<KindTrouble> {
    checkKind(query.kind);
    return this.run('trouble', (tables) => tables.trouble(query));
  }

  async stays(query: StayQuery): Promise<Stays> {
    checkQuery({ ...query, limit: 0 });
    return this.run('stays', (tables) => tables.stays(query));
  }

  async versions(query: VersionQuery): Promise<VersionPage> {
    checkKind(query.kind);
    return this.run('versions', (tables) => tables.versions(query));
  }

  feedLag(): Promise<readonly FeedLag[]> {
    return this.run('feedLag', (tables) => tables.feedLag());
  }

  firstSteps(
    queue: string,
    keys: readonly string[],
    limit: number,
  ): Promise<readonly WaitingStep[]> {
    return this.run('firstSteps', (tables) => tables.firstSteps(queue, keys, limit));
  }

  async endFeed(kind: string, feed: string, after: string, tag: number): Promise<string | null> {
    checkKind(`${kind}/${feed}`);
    return this.run('endFeed', (tables) => tables.endFeed(kind, feed, after, tag));
  }

  async dropSteps(queue: string): Promise<number> {
    checkKind(queue);
    return this.run('dropSteps', (tables) => tables.dropSteps(queue));
  }

  async find(search: Search | SinceSearch): Promise<Found> {
    checkSearch(search);
    return this.run('find', (tables) => tables.find(search));
  }

  async scanShapes(kind: string, after: string, steps: number): Promise<ShapeScan> {
    checkKind(kind);
    return this.run('scanShapes', (tables) => tables.scanShapes(kind, after, steps));
  }

  async shapes(kind: string): Promise<ShapeNotes> {
    checkKind(kind);
    return this.run('shapes', (tables) => tables.shapes(kind));
  }

  async noteShapes(kind: string, added: readonly ShapeNote[], removed: readonly ShapeNote[]) {
    checkKind(kind);
    return this.run('noteShapes', (tables) => tables.noteShapes(kind, added, removed));
  }

  clean(now: number): Promise<number> {
    return this.run('clean', (tables) => tables.clean(now));
  }
}
