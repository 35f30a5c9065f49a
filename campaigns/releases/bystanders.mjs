// Light work that shares the node of a busy replica. `host` runs on that node, and may return an
// address. `connect` runs on another node, and returns a function that makes one visit.
import { once } from 'node:events';
import { createServer, get } from 'node:http';
import { HOST, load, loadXState } from './member.mjs';
import { PREPARING } from './targets.mjs';

export const BYSTANDERS = {
  service: {
    async host({ actors }) {
      await actors.serve('users', { name: (id) => id });
    },
    async connect({ actors }) {
      const users = actors.service('users');
      await users.waitFor('name');
      return (id, timeoutMs) => users.ask('name', id, { timeoutMs });
    },
  },
  actor: {
    host(cluster) {
      cluster.actors.behaviors.register('echo', (id) => id);
      return cluster.getLocalNodeId();
    },
    async connect({ actors }, nodeId) {
      const echo = await actors.spawn('echo', { ...PREPARING, on: nodeId });
      return (id, timeoutMs) => echo.ask(id, { timeoutMs });
    },
  },
  topic: {
    host(cluster) {
      cluster.topic('ping').messages$.subscribe((id) => cluster.topic('pong').publish(id));
    },
    connect(cluster) {
      const waiting = new Map();
      cluster.topic('pong').messages$.subscribe((id) => waiting.get(id)?.());
      return (id, timeoutMs) =>
        new Promise((resolve, reject) => {
          waiting.set(id, resolve);
          setTimeout(() => reject(new Error('the topic has not answered')), timeoutMs);
          cluster.topic('ping').publish(id);
        });
    },
  },
  room: {
    async host(cluster) {
      const { rooms } = await load('./rooms');
      const states = { off: { on: { flip: 'on' } }, on: { on: { flip: 'off' } } };
      const machine = loadXState().createMachine({ initial: 'off', states });
      await rooms(cluster, { name: 'lamps', machine }).create('hall');
    },
    async connect(cluster) {
      const { rooms } = await load('./rooms');
      const hall = rooms(cluster, { name: 'lamps' }).get('hall');
      return (_, timeoutMs) => hall.ask({ type: 'flip' }, { timeoutMs });
    },
  },
  http: {
    async host(cluster) {
      const server = createServer((_, response) => response.end()).listen(0, HOST);
      cluster.onStatusChange((status) => status === 'stopped' && server.close());
      await once(server, 'listening');
      return server.address().port;
    },
    connect: (_cluster, port) => async (_id, timeoutMs) => {
      const request = get({ host: HOST, port, signal: AbortSignal.timeout(timeoutMs) });
      const [response] = await once(request, 'response');
      response.resume();
    },
  },
};
