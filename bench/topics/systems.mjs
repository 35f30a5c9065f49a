// Each system behind one interface: `publish(topic, value)`, `subscribe(topic, handler)`, and
// `ready()`, which resolves once the subscriptions get messages. The brokers carry JSON.
import { filter, firstValueFrom } from 'rxjs';

export const SYSTEMS = {
  async chartmesh({ dist, index, ports }, onGap) {
    const { Cluster } = await import(`${dist}index.js`);
    const topics = { data: Cluster.topic('data'), acks: Cluster.topic('acks') };
    topics.data.gaps$.subscribe(onGap);
    await Cluster.start({
      nodeName: `n${index}`,
      host: '127.0.0.1',
      port: ports[index],
      seeds: ports.slice(0, index).map((port) => `127.0.0.1:${port}`),
      clusterSecret: 'the secret of this benchmark, on loopback',
      logger: false,
    });
    const isWhole = ({ length }) => length === ports.length - 1;
    return {
      publish: (topic, value) => topics[topic].publish(value),
      subscribe: (topic, handler) => topics[topic].messages$.subscribe(handler),
      ready: () => firstValueFrom(Cluster.connectedNodes$.pipe(filter(isWhole))),
    };
  },

  async Redis({ importer, redisPort }) {
    const { Redis } = await (await import(importer)).load('ioredis');
    const address = { host: '127.0.0.1', port: redisPort };
    // Without pipelining, each message would cost a system call.
    const publisher = new Redis({ ...address, enableAutoPipelining: true });
    const subscriber = new Redis(address);
    return {
      publish: (topic, value) => publisher.publish(topic, JSON.stringify(value)),
      subscribe: (topic, handler) =>
        subscriber.on('message', (_, text) => handler(JSON.parse(text))).subscribe(topic),
      ready: () => publisher.ping(),
    };
  },

  async NATS({ natsAddress }) {
    const { connect } = await import('@nats-io/transport-node');
    const connection = await connect({ servers: natsAddress });
    return {
      publish: (topic, value) => connection.publish(topic, JSON.stringify(value)),
      subscribe: (topic, handler) =>
        connection.subscribe(topic, { callback: (_, message) => handler(message.json()) }),
      ready: () => connection.flush(),
    };
  },
};
