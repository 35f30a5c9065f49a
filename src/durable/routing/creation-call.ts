/**
 * One call of `create`, in the form in which it waits for flow control (see `burst-window.ts`). It
 * is a class without closures, to make it cheap to allocate: an application may make 100,000 calls
 * in one loop, which blocks the node until the loop ends.
 */
import { copyOfData } from '../../codec/copy.ts';
import type { EntityErrorReason } from '../../errors/durable.ts';
import { shardOf } from '../entity/kind/shard-of.ts';
import type { BurstDeadline } from './burst-deadline.ts';
import type { BurstCall } from './burst-window.ts';
import type { EntityMesh } from './entity-mesh.ts';
import type { EntityRequest } from './frames.ts';

export type EventRequest = Extract<EntityRequest, { type: 'ask' }>;

export interface CreationHost {
  /** Null while the node is not running. */
  mesh(): Pick<EntityMesh, 'routes'> | null;
  send(call: CreationCall): Promise<unknown>;
  failure(call: CreationCall, reason: EntityErrorReason, cause: unknown): Error;
}

export class CreationCall implements BurstCall {
  readonly #host: CreationHost;
  readonly kind: string;
  readonly key: string;
  readonly entity: string;
  readonly request: Omit<EventRequest, 'event'> & { event: unknown };
  readonly deadline: BurstDeadline;
  readonly signal: AbortSignal | undefined;

  constructor(
    host: CreationHost,
    call: Pick<CreationCall, 'kind' | 'key' | 'request' | 'deadline' | 'signal'>,
  ) {
    this.#host = host;
    this.kind = call.kind;
    this.key = call.key;
    this.entity = `${call.kind}/${call.key}`;
    this.request = call.request;
    this.deadline = call.deadline;
    this.signal = call.signal;
  }

  destination(): string {
    return this.#host.mesh()?.routes.ownerOf(this.kind, shardOf(this.key)) ?? '';
  }

  /**
   * Copies the input, which the application may change while the call waits. An input that cannot
   * be copied is sent at once, which fails with the usual error.
   */
  prepareToWait(): boolean {
    const { event } = this.request;
    this.request.event = copyOfData(event);
    return this.request.event !== event;
  }

  send(): Promise<unknown> {
    this.deadline.follow(null);
    return this.#host.send(this);
  }

  failure(reason: EntityErrorReason, cause?: unknown): Error {
    return this.#host.failure(this, reason, cause);
  }
}
