/** The actor that receives all calls of one replica. */
import type { ActorNode } from '../../actors/actor-node.ts';
import type { ActorState, LocalActor } from '../../actors/association/actor-table.ts';
import type { ReplyTo, Sender } from '../../actors/association/reply-to.ts';
import { ActorLifecycle } from '../../actors/running/spawn-service.ts';
import { fieldsOf, isPlain } from '../../fields.ts';
import type { ReplicaReport } from '../../inspect/service-reports.ts';
import { type CallHost, IncomingCall } from './incoming-call.ts';
import type { ServiceMethod } from './methods.ts';
import { ReplicaCounts } from './replica-counts.ts';

export class ReplicaActor implements LocalActor, CallHost {
  readonly measuresAsks = true;
  readonly node: ActorNode;
  readonly service: string;
  readonly number: number;
  readonly counts: ReplicaCounts;
  methods: ReadonlyMap<string, ServiceMethod> = new Map();
  readonly #lifecycle: ActorLifecycle;
  /** The calls whose promises have not settled, even if their callers have given up. */
  readonly #running = new Set<IncomingCall>();
  /** Each method has its own limit, so that one which hangs does not block the others. */
  readonly #runningByMethod = new Map<string, number>();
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

  receive(message: unknown, from: Sender): void {
    this.#lifecycle.deadLetter('invalid', message, from);
  }

  receiveAsk(message: unknown, replyTo: ReplyTo, _from: Sender, trace?: string): void {
    const { method, input, meta } = fieldsOf(message);
    if (typeof method !== 'string') return replyTo.fail('invalid', 'no');
    const run = this.methods.get(method);
    // The caller does not know yet that the method is gone, and will ask another replica.
    if (!run) return replyTo.fail('no_actor', 'no');
    this.counts.calls += 1;
    const request = { method, input, meta: isPlain(meta) ? meta : {} };
    const call = new IncomingCall(this, request, replyTo, trace);
    if ((this.#runningByMethod.get(method) ?? 0) >= this.node.limits.maxMailbox) call.refuse();
    else call.run(run);
  }

  waiting(call: IncomingCall, isWaiting: boolean): void {
    const { method } = call.request;
    const count = (this.#runningByMethod.get(method) ?? 0) + (isWaiting ? 1 : -1);
    if (count > 0) this.#runningByMethod.set(method, count);
    else this.#runningByMethod.delete(method);
    if (isWaiting) this.#running.add(call);
    else this.#running.delete(call);
    if (this.#running.size === 0) this.#onIdle?.();
  }

  /** A replica has no state. */
  snapshot(): ActorState {
    return { state: undefined };
  }

  report(): ReplicaReport {
    return { service: this.service, running: this.#running.size, ...this.counts.report() };
  }

  async settled(): Promise<void> {
    if (this.#running.size === 0 || this.hasEnded) return;
    await new Promise<void>((resolve) => {
      this.#onIdle = resolve;
    });
  }

  stop(): void {
    if (this.hasEnded) return;
    if (this.node.replicas.get(this.service) === this) this.node.replicas.delete(this.service);
    this.#lifecycle.ended('stopped');
    for (const call of [...this.#running]) call.cutOff();
    this.#onIdle?.();
  }
}
