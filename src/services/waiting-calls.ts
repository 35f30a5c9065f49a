/**
 * Starts the calls of one replica, or lets them wait: first for a slot of `concurrency`, and then
 * in the node's line. A call that fails here has not run, and its caller is told so.
 */
import type { ActorNode } from '../actors/actor-node.ts';
import type { IncomingAsks } from '../actors/association/incoming-asks.ts';
import { serviceGroup } from '../actors/names/service-groups.ts';
import { SERVICES } from '../limits/services.ts';
import {
  afterRefusal,
  isExpiring,
  isLate,
  isOverloaded,
  mustRefuse,
  patienceMs,
} from '../load/overload.ts';
import type { Timer } from '../ports.ts';
import { runWithoutContext } from '../system/no-context.ts';
import { CallLine } from './call-line.ts';
import { QueuedCall } from './call-queue.ts';
import type { IncomingCall } from './incoming-call.ts';
import type { LoadReports } from './load-reports.ts';
import type { ServedMethod } from './served-method.ts';

interface WaitingHost {
  readonly node: ActorNode;
  readonly service: string;
  readonly loadReports: LoadReports;
  hasFullMailbox(method: string): boolean;
  /** Called when a waiting call has started or failed. */
  checkIdle(): void;
}

export class WaitingCalls {
  readonly host: WaitingHost;
  readonly line: CallLine;
  readonly all = new Set<WaitingCall>();
  readonly #maxQueueBytes: number;
  #isStopping = false;
  #ranAt = Number.NEGATIVE_INFINITY;
  /** The calling nodes to which this stop has handed back a call that needs a slot. */
  readonly #handedBack = new Set<IncomingAsks>();

  constructor(host: WaitingHost) {
    const { node } = host;
    this.host = host;
    this.#maxQueueBytes = SERVICES.queuesPerLine * node.limits.maxDataQueueBytes;
    // The replicas of a node share its thread, and so its line.
    const { line } = node.startedCalls;
    this.line =
      line instanceof CallLine ? line : new CallLine(node.ports.clock, this.#maxQueueBytes);
    node.startedCalls.line = this.line;
  }

  enter(call: IncomingCall, asks: IncomingAsks): void {
    const { slots } = call.method;
    if (this.#isStopping && call.endsAtStop) return call.refuse('no_actor');
    // With a slot that has become free, this call would overtake those that were handed back.
    const mustFollow = this.#isStopping && this.#handedBack.has(asks) && this.#canMove(call);
    if (!slots || (!mustFollow && slots.take())) {
      if (this.line.admits(call, call.readAt)) return call.start(call.readAt);
      this.line.add(new WaitingCall(this, call, asks, true));
      this.line.makeRoom();
    } else if (this.#isStopping && this.#canMove(call)) {
      this.#handedBack.add(asks);
      call.refuse('no_actor');
    } else if (slots.queue.bytes >= this.#maxQueueBytes) {
      this.host.loadReports.refused(call.request.method, 'full');
      call.refuse('busy');
    } else if (call.waitLeftMs(call.readAt) <= 0) {
      this.host.loadReports.refused(call.request.method, 'overloaded');
      call.refuse('busy');
    } else {
      slots.queue.add(new WaitingCall(this, call, asks, false));
      this.host.loadReports.watchSlots(slots, call.request.method, call.timeoutMs);
    }
  }

  /** The time since one of these calls last waited for the node's thread. */
  get sinceBacklogMs(): number {
    for (const { isInLine } of this.all) if (isInLine) return 0;
    return this.host.node.ports.clock.now() - this.#ranAt;
  }

  /** Notes that a call which has waited in the line has run, which extends the limit of a stop. */
  ranFromLine(readAt: number): void {
    const { ports, startedCalls } = this.host.node;
    this.#ranAt = ports.clock.now();
    startedCalls.ran(readAt);
  }

  /** Lets the calls wait for new methods, because the old ones may have lost their resources. */
  moveTo(methods: ReadonlyMap<string, ServedMethod>): void {
    const calls = [...this.all];
    for (const waiting of calls) waiting.leave();
    for (const { call, asks } of calls) {
      const method = methods.get(call.request.method);
      if (method) call.moveTo(method);
      if (!method) call.refuse('no_actor');
      else if (!method.slots || method.slots.take())
        this.line.add(new WaitingCall(this, call, asks, true));
      else method.slots.queue.add(new WaitingCall(this, call, asks, false));
    }
  }

  /** Hands back the calls with `concurrency` that another replica can take. */
  beginStop(): void {
    this.#isStopping = true;
    for (const waiting of this.all) {
      const { call, asks } = waiting;
      const isMovable = call.method.slots !== undefined && this.#canMove(call);
      if (isMovable) this.#handedBack.add(asks);
      if (isMovable || call.endsAtStop) waiting.refuse('no_actor');
    }
  }

  /** Returns all waiting calls to their callers, who then ask another replica. */
  handBack(): void {
    for (const waiting of this.all) waiting.refuse('no_actor');
  }

  /** Whether another replica can take the call. */
  #canMove({ request }: IncomingCall): boolean {
    if (request.namesNode) return false;
    const { node, service } = this.host;
    const members = node.directory.groups.members(serviceGroup(service, request.method));
    return members.some(({ uid }) => uid !== node.self.uid);
  }
}

class WaitingCall extends QueuedCall {
  readonly call: IncomingCall;
  readonly asks: IncomingAsks;
  readonly readAt: number;
  readonly timeoutMs: number;
  readonly bytes: number;
  readonly #owner: WaitingCalls;
  readonly #timer: Timer = null;
  /** Ends the wait for a slot after `maxWaitMs`. */
  readonly #slotTimer: Timer = null;
  /** False while it waits for a slot. */
  isInLine: boolean;

  constructor(owner: WaitingCalls, call: IncomingCall, asks: IncomingAsks, isInLine: boolean) {
    super();
    this.call = call;
    this.asks = asks;
    this.readAt = call.readAt;
    this.timeoutMs = call.timeoutMs;
    this.bytes = call.bytes;
    this.#owner = owner;
    this.isInLine = isInLine;
    owner.all.add(this);
    asks.waitingCount += 1;
    call.wait((now) => this.#abandoned(now));
    const { clock } = owner.host.node.ports;
    if (!isInLine && call.method.maxWaitMs !== undefined) {
      const leftMs = Math.max(0, call.waitLeftMs(clock.now()));
      this.#slotTimer = clock.setTimeout(() => this.isInLine || this.#turnAway(), leftMs);
    }
    if (!isOverloaded(call.method.load, call, call.readAt)) return;
    const shed = () => isOverloaded(call.method.load, call, clock.now()) && this.#shed(clock.now());
    this.#timer = clock.setTimeout(shed, patienceMs(call));
  }

  takeTurn(mayStart = false): void {
    const { call } = this;
    const { host, line } = this.#owner;
    const now = host.node.ports.clock.now();
    const wasInLine = this.isInLine;
    if (!wasInLine) {
      this.queue?.remove(this);
      this.isInLine = true;
      if (!mayStart || !line.admits(this, now)) return line.add(this);
    }
    if (now - this.readAt >= this.timeoutMs) return this.#expire(now);
    if (mustRefuse(call.method.load, call, now)) return this.#shed(now);
    this.leave();
    const hadRoom = !host.hasFullMailbox(call.request.method);
    runWithoutContext(() => call.start(now));
    if (wasInLine) this.#owner.ranFromLine(this.readAt);
    // Even a quick `async` method still counts as running, so the next call would be refused.
    if (hadRoom && host.hasFullMailbox(call.request.method)) line.letSettle();
    host.checkIdle();
  }

  refuse(reason: 'busy' | 'timeout' | 'no_actor' | 'cancelled'): void {
    this.leave();
    this.call.refuse(reason);
    if (this.isInLine) this.call.method.slots?.release();
    this.#owner.host.checkIdle();
  }

  /** Returns whether the call has ended here. */
  #abandoned(now: number): boolean {
    const { isStream, method } = this.call;
    // Without `concurrency` a cancelled ask still starts, because a caller may rely on its effect.
    if (!method.slots && !isStream && !isExpiring(this, now)) return false;
    if (isLate(this, now)) this.#expire(now);
    else this.refuse('cancelled');
    return true;
  }

  #shed(now: number): void {
    const { method } = this.call;
    method.load = afterRefusal(method.load, now);
    this.#turnAway();
  }

  #turnAway(): void {
    this.#owner.host.loadReports.refused(this.call.request.method, 'overloaded');
    this.refuse('busy');
  }

  #expire(now: number): void {
    this.call.missed(now);
    this.refuse('timeout');
  }

  leave(): void {
    this.queue?.remove(this);
    if (this.#owner.all.delete(this)) this.asks.waitingCount -= 1;
    const { clock } = this.#owner.host.node.ports;
    clock.clearTimeout(this.#timer);
    if (this.#slotTimer !== null) clock.clearTimeout(this.#slotTimer);
  }
}
