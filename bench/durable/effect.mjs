// The orders as entities of Effect Cluster, with one runner and the callers in its process. Effect
// does not store the state of an entity, so the handler writes a row of its own, without a fencing
// token.
import { freePort } from '../../harness/free-port.mjs';
import { runCommands } from './commands.mjs';
import { Load } from './load.mjs';

let pay;
const load = new Load((key, cents) => pay(key, cents));

runCommands({
  async start(_, { postgres, connections, importer }) {
    const { load: module } = await import(importer);
    const { Effect, Layer, ManagedRuntime, Option, Schema } = await module('effect');
    const { Entity, RunnerAddress } = await module('effect/cluster');
    const { Rpc } = await module('effect/rpc');
    const { SqlClient } = await module('effect/sql');
    const { NodeClusterSocket } = await module('@effect/platform-node');
    const { PgClient } = await module('@effect/sql-pg');

    const Order = Entity.make('Order', [
      Rpc.make('Pay', { payload: { cents: Schema.Int }, success: Schema.Int }),
    ]);
    const handlers = Effect.gen(function* () {
      const sql = yield* SqlClient.SqlClient;
      const { entityId: key } = yield* Entity.CurrentAddress;
      const Pay = ({ payload: { cents } }) =>
        sql`insert into effect_sums as s (key, cents) values (${key}, ${cents})
          on conflict (key) do update set cents = s.cents + excluded.cents returning cents`.pipe(
          Effect.map(([row]) => row.cents),
          Effect.orDie,
        );
      return { Pay };
    });
    const { host, user: username, database } = postgres;
    const sql = PgClient.layer({ host, username, database, maxConnections: connections });
    const runnerAddress = Option.some(RunnerAddress.make('127.0.0.1', await freePort()));
    const runner = NodeClusterSocket.layer({ shardingConfig: { runnerAddress } });
    const runtime = ManagedRuntime.make(
      Order.toLayer(handlers, { maxIdleTime: '1 hour' }).pipe(
        Layer.provideMerge(runner),
        Layer.provideMerge(sql),
      ),
    );
    await runtime.runPromise(
      Effect.gen(function* () {
        const client = yield* SqlClient.SqlClient;
        yield* client`create table effect_sums (key text primary key, cents integer not null)`;
      }),
    );
    const orderOf = await runtime.runPromise(Order.client);
    pay = (key, cents) => runtime.runPromise(orderOf(key).Pay({ cents }));
    // The runner takes its shards some seconds after its start.
    await pay('first', 1);
    return '';
  },
  run: (callers, ms) => load.run(callers, ms),
});
