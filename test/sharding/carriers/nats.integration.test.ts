import { afterAll, beforeAll } from 'vitest';
import { allOrFew } from '../../support/cases.ts';
import { describeNats, NatsServer } from '../../support/nats-server.ts';
import { transportContract } from '../contract.ts';
import { shardingPrograms } from '../programs.ts';
import { shardingStorm } from '../storm.ts';
import { openNatsWorld } from './nats/world.ts';

describeNats('with a NATS server', () => {
  let server: NatsServer;
  beforeAll(async () => {
    server = await NatsServer.start();
  });
  afterAll(() => server.kill());

  transportContract('NATS', (options) => openNatsWorld(server.url, options));
  shardingPrograms('NATS', (options) => openNatsWorld(server.url, options));
  shardingStorm('NATS', (options) => openNatsWorld(server.url, options), allOrFew(20, 5));
});
