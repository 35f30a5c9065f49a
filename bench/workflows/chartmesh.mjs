// Orders as entities, with a history and an index. All other options have their defaults.

import pg from 'pg';
import { entities, LocalCluster, postgresStore, systemPorts } from '../support/build.mjs';
import { orderKind, sequenceKind } from './order-kind.mjs';
import { serveOrders } from './orders.mjs';

serveOrders(async (config, { postgres, isSequence }) => {
  const cluster = new LocalCluster({ ...systemPorts(), allowPortZero: true });
  await cluster.start({ ...config, store: postgresStore(new pg.Pool(postgres)) });
  const orders = entities(cluster, isSequence ? sequenceKind() : orderKind);
  await orders.started;
  return async (key, input) => {
    const output = await (await orders.create(key, input)).result();
    return isSequence ? output.value : output;
  };
});
