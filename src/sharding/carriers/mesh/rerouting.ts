/**
 * Holds a sender's requests while their shard moves, and keeps their order.
 *
 * The former owner returns each request that it has not started. The sender sends it a `flush`,
 * whose reply follows the last returned request. Only then do the returned requests go to the next
 * owner, ahead of the later ones. So a request needs no copy and no sequence number.
 */

import type { Association } from '../../../actors/association/association.ts';
import { Deadlines } from '../../../actors/association/deadlines.ts';
import { copyOfBytes } from '../../../codec/byte-strings.ts';
import { MOVES } from '../../../limits/moves.ts';
import type { WorkLine } from '../../../load/work-line.ts';
import type { Clock } from '../../../ports.ts';
import type { RequestFrame } from '../../requests/carrier.ts';
import { isSameTarget, type Target } from './frames.ts';
import { HeldFrames } from './held-frames.ts';
import type { Routes } from './routes.ts';

/**
 * The delay before requests go again to an owner that has returned them, although the list of
 * shards that it has published still contains their shard.
 */
const RETRY_MS = 100;
const MAX_RETRIES = MOVES.holdMs / RETRY_MS;

export interface ReroutingHost {
  readonly clock: Clock;
  readonly line?: WorkLine | undefined;
  readonly routes: Routes;
  /** Whether a shard without a route should have one soon. */
  expectsOwner(shard: number): boolean;
  flush(former: Target, shard: number): void;
  /** Sends the request on the present route, or fails it if there is none or `isRefused`. */
  release(frame: RequestFrame, isRefused: boolean): void;
}

interface Move {
  readonly former: Target | null;
  /** What the requests wait for: the former owner's release, its reply to `flush`, or a route. */
  awaits: 'release' | 'flush' | 'route';
  readonly since: number;
}

export class Rerouting {
  /** How long requests wait for the next owner of a shard that has been released. */
  ownerWaitMs: number = MOVES.holdMs;
  readonly #host: ReroutingHost;
  readonly #moves = new Map<number, Move>();
  readonly #returned: HeldFrames;
  readonly #later: HeldFrames;
  /** Functions that remove the held requests, by exchange number. */
  readonly #removals = new Map<number, () => void>();
  readonly #deadlines: Deadlines;

  constructor(host: ReroutingHost) {
    this.#host = host;
    this.#returned = new HeldFrames(host.clock);
    this.#later = new HeldFrames(host.clock);
    this.#deadlines = new Deadlines(host.clock, () => this.#advanceAll(), host.line);
  }

  /** Whether requests are held, or a former owner may still return some. */
  get isActive(): boolean {
    return this.#moves.size > 0;
  }

  isMoving(shard: number): boolean {
    return this.#moves.size > 0 && this.#moves.has(shard);
  }

  isHeld(exchange: number): boolean {
    return this.#removals.has(exchange);
  }

  /** The shard's route no longer leads to the owner that got its earlier requests. */
  routeChanged(shard: number, former: Target): void {
    if (!this.#moves.has(shard)) this.#begin(shard, former, 'release');
  }

  /** Holds a new request. Returns false if the buffer is full. */
  hold(frame: RequestFrame): boolean {
    if (!this.#moves.has(frame.shard)) this.#begin(frame.shard, null, 'route');
    return this.#add(this.#later, { ...frame, data: copyOfBytes(frame.data) });
  }

  /** Holds a returned request. Returns false if the buffer is full. */
  returned(frame: RequestFrame, former: Target): boolean {
    const { shard } = frame;
    if (!this.#add(this.#returned, frame)) return false;
    if (!this.#moves.has(shard) || this.#moves.get(shard)?.awaits === 'release') {
      this.#begin(shard, former, 'flush');
      this.#host.flush(former, shard);
    }
    return true;
  }

  flushed(shard: number, association: Association): void {
    const move = this.#moves.get(shard);
    if (move?.awaits !== 'flush' || move.former?.association !== association) return;
    move.awaits = 'route';
    this.#deadlines.expect(this.#advance(shard, move));
  }

  cancel(exchange: number): void {
    this.#removals.get(exchange)?.();
    this.#removals.delete(exchange);
  }

  lost(association: Association): void {
    for (const move of this.#moves.values()) {
      if (move.former?.association === association) move.awaits = 'route';
    }
    this.advance();
  }

  /** Call it after each change of the routes or services. */
  advance(): void {
    this.#deadlines.expect(this.#advanceAll());
  }

  /** Ends all moves, and returns their requests. */
  over(): readonly RequestFrame[] {
    this.#deadlines.stop();
    return [...this.#moves.keys()].flatMap((shard) => this.#end(shard));
  }

  #begin(shard: number, former: Target | null, awaits: Move['awaits']): void {
    const since = this.#moves.get(shard)?.since ?? this.#host.clock.now();
    this.#moves.set(shard, { former, awaits, since });
    this.#deadlines.expect(since + MOVES.holdMs);
  }

  #add(buffer: HeldFrames, frame: RequestFrame): boolean {
    const remove = buffer.add(frame, null);
    if (remove && frame.exchange !== 0) this.#removals.set(frame.exchange, remove);
    return remove !== null;
  }

  #advanceAll(): number {
    return [...this.#moves].reduce(
      (next, move) => Math.min(next, this.#advance(...move)),
      Infinity,
    );
  }

  /** Releases the shard's requests if their wait is over. Returns when to check again. */
  #advance(shard: number, move: Move): number {
    const { clock, routes, expectsOwner, flush, release } = this.#host;
    const { former, since } = move;
    if (former && move.awaits === 'release' && !routes.has(shard, former)) {
      move.awaits = 'flush';
      flush(former, shard);
    }
    const route = routes.to(shard);
    const isBack = route && former && isSameTarget(route.endpoint, former);
    const isRetry = isBack && move.awaits === 'route';
    const isReady =
      move.awaits === 'route'
        ? !isRetry && (route || !expectsOwner(shard))
        : move.awaits === 'release' && isBack;
    const waitMs = move.awaits === 'release' ? MOVES.holdMs : this.ownerWaitMs;
    const deadline = since + (isRetry ? RETRY_MS : waitMs);
    if (!isReady && clock.now() < deadline) return deadline;
    if (isRetry) route.retries += 1;
    const isRefused = Boolean(isRetry && route.retries > MAX_RETRIES);
    for (const frame of this.#end(shard)) release(frame, isRefused);
    return Infinity;
  }

  #end(shard: number): readonly RequestFrame[] {
    this.#moves.delete(shard);
    return [...this.#returned.take(shard), ...this.#later.take(shard)].map(({ frame }) => {
      this.#removals.delete(frame.exchange);
      return frame;
    });
  }
}
