import { onTestFinished } from 'vitest';
import {
  type NatsTransportOptions,
  natsTransport,
} from '../../../../src/sharding/carriers/nats.ts';
import { Envelope } from '../../../../src/sharding/envelope/envelope.ts';
import type { CarriedTransport } from '../../../../src/sharding/requests/carried-transport.ts';
import { NatsServer } from '../../../support/nats-server.ts';

export async function startServer(): Promise<NatsServer> {
  const server = await NatsServer.start();
  onTestFinished(() => server.kill());
  return server;
}

export async function open(options: NatsTransportOptions): Promise<CarriedTransport> {
  const transport = await natsTransport(options);
  onTestFinished(() => transport.close({ timeoutMs: 0 }));
  return transport;
}

export const ask = (transport: CarriedTransport, type = 'x', timeoutMs = 5_000) =>
  transport.request(new Envelope({ shard: 7, type }), { timeoutMs });
