/** The types that clstr-go promises. ../types.test.ts compiles this file, and nothing runs it. */
import {
  type Client,
  type ClientOptions,
  type ClientTransport,
  type Envelope,
  memoryTransport,
  type NodeOptions,
  natsTransport,
  type ScopedClient,
  type ServerHandler,
  type ServerTransport,
  type Transport,
  typedRequest,
} from 'chartmesh/sharding';
import { expectTypeOf } from 'vitest';

// A transport has a client half and a server half, and each side needs only its own.
expectTypeOf<Transport>().toExtend<ClientTransport & ServerTransport>();
expectTypeOf<ClientTransport>().not.toExtend<ServerTransport>();
expectTypeOf<ServerTransport>().not.toExtend<ClientTransport>();
expectTypeOf(memoryTransport()).toExtend<Transport>();
expectTypeOf(natsTransport).returns.resolves.toExtend<Transport>();

// These options are required, and all others are optional.
type OfClient = { transport: ClientTransport; numShards: number };
expectTypeOf<OfClient>().toExtend<ClientOptions>();
expectTypeOf<Omit<OfClient, 'transport'>>().not.toExtend<ClientOptions>();
expectTypeOf<Omit<OfClient, 'numShards'>>().not.toExtend<ClientOptions>();
type OfNode = { transport: ServerTransport; shards: number[]; handler: ServerHandler };
expectTypeOf<OfNode>().toExtend<NodeOptions>();
expectTypeOf<Omit<OfNode, 'transport'>>().not.toExtend<NodeOptions>();
expectTypeOf<Omit<OfNode, 'shards'>>().not.toExtend<NodeOptions>();
expectTypeOf<Omit<OfNode, 'handler'>>().not.toExtend<NodeOptions>();

expectTypeOf<(envelope: Envelope) => Promise<Uint8Array>>().toExtend<ServerHandler>();
expectTypeOf<Envelope>().toExtend<{
  createdAtMs: number;
  data: Uint8Array;
  headers: Readonly<Record<string, string>>;
  shard: number;
  ttlMs: number;
  type: string;
}>();

// A typed request accepts only its input, and resolves to its output.
declare const client: Client;
expectTypeOf([client.key('locker-7'), client.shard(3)]).toEqualTypeOf<ScopedClient[]>();
const deposit = typedRequest<{ parcel: string }, { door: number }>(client.key('locker-7'));
expectTypeOf(deposit.request).parameter(0).toEqualTypeOf<{ parcel: string }>();
expectTypeOf(deposit.request).returns.toEqualTypeOf<Promise<{ door: number }>>();
expectTypeOf(client.shard(3).getNodeInfo()).resolves.toExtend<{
  nodeId: string;
  shards: readonly number[];
}>();
