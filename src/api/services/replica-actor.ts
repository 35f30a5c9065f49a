/** The actor that receives all calls of one replica. */
import type { ActorNode } from '../../actors/actor-node.ts';
import type { ActorState, LocalActor } from '../../actors/association/actor-table.ts';
import type { ReplyTo, Sender } from '../../actors/association/reply-to.ts';
import { ActorLifecycle } from '../../actors/running/spawn-service.ts';
import type { ReplicaReport } from '../../inspect/service-reports.ts';
import { type CallHost, IncomingCall } from './incoming-call.ts';
import type { ServiceMethod } from './methods.ts';
import { readRequest } from './protocol.ts';
import { ReplicaCounts } from './replica-counts.ts';
import { RunningCalls } from './running-calls.ts';

export class ReplicaActor implements LocalActor, CallHost {
  readonly measuresAsks = true;
  readonly node: ActorNode;
  readonly service: string;
  readonly number: number;
  readonly counts: ReplicaCounts;
  methods: ReadonlyMap<string, ServiceMethod> = new Map();
  readonly #lifecycle: ActorLifecycle;
  readonly #running = new RunningCalls();
  #onIdle: (() => void) | null = null;

  constructor(node: ActorNode, service: string) {
    this.node = node;
    this.service = service;
    this.number = node.table.nextNumber();
    this.counts = new ReplicaCounts(node.ports.clock);
    this.#lifecycle = new ActorLifecycle(node, service, this.number, { ready() {}, failed() {} });
    this.#lifecycle.started(this);
  }

  get hasEnded(): boolean {
    return !this.node.table.has(this.number);
  }

  replace(methods: ReadonlyMap<string, ServiceMethod>): void {
    this.methods = methods;
    this.counts.forgetStreaks();
    this.#running.prune();
  }

  receive(message: unknown, from: Sender): void {
    this.#lifecycle.deadLetter('invalid', message, from);
  }

  receiveAsk(message: unknown, replyTo: ReplyTo, _from: Sender, trace?: string): void {
    const request = readRequest(message);
    if (request === null) return replyTo.fail('invalid', 'no');
    const { method } = request;
    const run = this.methods.get(method);
    // The caller does not know yet that the method is gone, and will ask another replica.
    if (!run) return replyTo.fail('no_actor', 'no');
    this.counts.calls += 1;
    const call = new IncomingCall(this, request, replyTo, trace);
    // Each method has its own limit, so that one which hangs does not block the others.
    if (this.#running.countOf(method) >= this.node.limits.maxMailbox) {
      call.refuse('the method has as many running calls as `limits.maxMailbox` allows');
    } else if (!replyTo.admit(`${this.service}.${method}`)) {
      call.refuse('the replies of the method exceed `limits.maxDataQueueBytes`');
    } else call.run(run);
  }

  waiting(call: IncomingCall, isWaiting: boolean): void {
    if (isWaiting) this.#running.add(call);
    else this.#running.remove(call);
    if (this.#running.all.length === 0) this.#onIdle?.();
  }

  /** A replica has no state. */
  snapshot(): ActorState {
    return { state: undefined };
  }

  report(): ReplicaReport {
    return { service: this.service, running: this.#running.all.length, ...this.counts.report() };
  }

  async settled(): Promise<void> {
    if (this.#running.all.length === 0 || this.hasEnded) return;
    await new Promise<void>((resolve) => {
      this.#onIdle = resolve;
    });
  }

  stop(): void {
    if (this.hasEnded) return;
    if (this.node.replicas.get(this.service) === this) this.node.replicas.delete(this.service);
    this.#lifecycle.ended('stopped');
    for (const call of this.#running.all) call.cutOff();
    this.#onIdle?.();
  }
}
