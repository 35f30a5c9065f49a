/** The actor that receives all calls of one replica. */
import type { ActorNode } from '../actors/actor-node.ts';
import type { ActorState, LocalActor } from '../actors/association/actor-table.ts';
import type { Association } from '../actors/association/association.ts';
import type { ReplyTo, Sender } from '../actors/association/reply-to.ts';
import { ActorLifecycle } from '../actors/running/spawn-service.ts';
import type { ReplicaReport } from '../inspect/service-reports.ts';
import type { Slots } from './concurrency.ts';
import { type CallHost, IncomingCall } from './incoming-call.ts';
import { LoadReports } from './load-reports.ts';
import type { ServiceMethod } from './methods.ts';
import { readRequest } from './protocol.ts';
import { ReplicaCounts } from './replica-counts.ts';
import { RunningCalls } from './running-calls.ts';
import { ServedMethod } from './served-method.ts';
import { StreamWriter } from './stream-writer.ts';
import { WaitingCalls } from './waiting-calls.ts';

export class ReplicaActor implements LocalActor, CallHost {
  readonly measuresAsks = true;
  readonly node: ActorNode;
  readonly service: string;
  readonly number: number;
  readonly counts: ReplicaCounts;
  readonly loadReports: LoadReports;
  methods: ReadonlyMap<string, ServedMethod> = new Map();
  readonly #lifecycle: ActorLifecycle;
  readonly #running = new RunningCalls();
  readonly #waiting: WaitingCalls;
  #onIdle: (() => void) | null = null;

  constructor(node: ActorNode, service: string) {
    this.node = node;
    this.service = service;
    this.number = node.table.nextNumber();
    this.counts = new ReplicaCounts(node.ports.clock);
    this.loadReports = new LoadReports(node, service);
    this.#waiting = new WaitingCalls(this);
    this.#lifecycle = new ActorLifecycle(node, service, this.number, { ready() {}, failed() {} });
    this.#lifecycle.started(this);
  }

  get hasEnded(): boolean {
    return !this.node.table.has(this.number);
  }

  /** Running calls finish with their old method, but count towards the new `concurrency`. */
  replace(
    methods: ReadonlyMap<string, ServiceMethod>,
    slots: ReadonlyMap<string, Slots>,
    waits: ReadonlyMap<string, number>,
  ): void {
    const served = (name: string, run: ServiceMethod) =>
      new ServedMethod(`${this.service}.${name}`, run, slots.get(name), waits.get(name));
    this.methods = new Map([...methods].map(([name, run]) => [name, served(name, run)]));
    this.loadReports.clear();
    this.counts.forgetStreaks();
    this.#running.prune();
    for (const call of this.#running.all) {
      const method = this.methods.get(call.request.method);
      if (method) call.moveTo(method);
      method?.slots?.seize();
    }
    this.#waiting.moveTo(this.methods);
  }

  receive(message: unknown, from: Sender): void {
    this.#lifecycle.deadLetter('invalid', message, from);
  }

  receiveAsk(message: unknown, replyTo: ReplyTo, from: Association, trace?: string): void {
    const request = readRequest(message);
    if (request === null) return replyTo.fail('invalid', 'no');
    const method = this.methods.get(request.method);
    // The caller does not know yet that the method is gone, and will ask another replica.
    if (!method) return replyTo.fail('no_actor', 'no');
    this.counts.calls += 1;
    const writer = request.stream && new StreamWriter(this.node, from, request.stream, replyTo);
    const call = new IncomingCall(this, method, request, replyTo, trace, writer);
    this.#waiting.enter(call, from.incomingAsks);
  }

  awaitsSlot(asks: object, method: unknown, time: number): boolean {
    const served = typeof method === 'string' ? this.methods.get(method) : undefined;
    for (const waiting of this.#waiting.all) {
      if (waiting.readAt > time) break;
      // A stopping replica no longer knows its methods, so all its waiting calls count.
      if (waiting.asks === asks && (!served || waiting.call.method.slots === served.slots))
        return true;
    }
    return false;
  }

  unrelatedMethods(method: unknown): string[] {
    const served = typeof method === 'string' ? this.methods.get(method) : undefined;
    const others = [...this.methods].filter(([, { slots }]) => served && slots !== served.slots);
    return others.map(([name]) => name);
  }

  hasFullMailbox(method: string): boolean {
    const { maxMailbox } = this.node.limits;
    return this.#running.all.length >= maxMailbox && this.#running.countOf(method) >= maxMailbox;
  }

  running(call: IncomingCall, isRunning: boolean): void {
    if (isRunning) this.#running.add(call);
    else this.#running.remove(call);
    this.checkIdle();
  }

  checkIdle(): void {
    if (this.#onIdle && this.#isIdle) this.#onIdle();
  }

  get #isIdle(): boolean {
    return this.#waiting.all.size === 0 && this.#running.all.every(({ isEndless }) => isEndless);
  }

  /** The running calls that a stop waits for. */
  get finiteCount(): number {
    return this.#running.all.filter(({ isEndless }) => !isEndless).length;
  }

  get sinceBacklogMs(): number {
    return this.#waiting.sinceBacklogMs;
  }

  beginStop(): void {
    this.#waiting.beginStop();
    for (const call of this.#running.all) if (call.endsAtStop) call.cutOff();
  }

  handBack(): void {
    this.#waiting.handBack();
    for (const call of this.#running.all) call.cutOff();
  }

  /** A replica has no state. */
  snapshot(): ActorState {
    return { state: undefined };
  }

  report(): ReplicaReport {
    const waiting = this.#waiting.all.size;
    const streams = this.#running.all.filter(({ isStream }) => isStream).length;
    return {
      service: this.service,
      running: this.#running.all.length,
      ...(streams > 0 && { streams }),
      ...(waiting > 0 && { waiting }),
      ...this.counts.report(this.#running.blockingMethods(this.node.ports.clock.now())),
      ...this.loadReports.report(),
    };
  }

  async settled(): Promise<void> {
    if (this.#isIdle || this.hasEnded) return;
    await new Promise<void>((resolve) => {
      this.#onIdle = resolve;
    });
  }

  stop(): void {
    if (this.hasEnded) return;
    if (this.node.replicas.get(this.service) === this) this.node.replicas.delete(this.service);
    this.handBack();
    this.loadReports.stop();
    this.#lifecycle.ended('stopped');
    for (const call of this.#running.all) call.cutOff();
    this.#onIdle?.();
  }
}
