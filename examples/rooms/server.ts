// The page and the WebSockets of one process. Each text that a socket sends is a line for its room.
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import { Cluster } from 'chartmesh';
import { auditTime, from, switchMap } from 'rxjs';
import { type WebSocket, WebSocketServer } from 'ws';
import { chats } from './node.ts';
import { createPresence } from './presence.ts';
import { rounds } from './scheduler.ts';

interface Visitor {
  readonly room: string;
  readonly user: string;
}

const NAME = /^[\w-]{1,40}$/;
const MAX_BUFFERED_BYTES = 1_048_576;
/** After this close code, each line without an answer is known not to have reached its room. */
const SERVICE_RESTART = 1012;
const ROOM_LOST = 1011;

const sockets = new Map<WebSocket, Visitor>();
const requests = new Set<Promise<void>>();
let isStopping = false;

function send(socket: WebSocket, data: object): void {
  if (socket.bufferedAmount > MAX_BUFFERED_BYTES) socket.terminate();
  else socket.send(JSON.stringify(data));
}

function answer(socket: WebSocket, type: string, request: Promise<object>): void {
  const answered = request
    .then(
      (data) => ({ type, ...data }),
      ({ reason, delivered }) => ({ type: 'failed', reason, delivered }),
    )
    .then((data) => {
      requests.delete(answered);
      send(socket, data);
    });
  requests.add(answered);
}

rounds.messages$.subscribe((round) => {
  for (const socket of sockets.keys()) send(socket, { type: 'round', round });
});

const presence = createPresence<Visitor>(Cluster);
presence.changes$.pipe(auditTime(100)).subscribe(() => {
  const users = new Map([...sockets.values()].map(({ room }): [string, string[]] => [room, []]));
  for (const { room, user } of presence.visitors()) users.get(room)?.push(user);
  for (const names of users.values()) names.sort();
  for (const [socket, { room }] of sockets)
    send(socket, { type: 'present', users: users.get(room) });
});

async function lobby(): Promise<string> {
  const found = await chats.list({ in: 'chatting' });
  return JSON.stringify(found.map(({ key, context }) => ({ key, count: context.count })));
}

const page = readFileSync(new URL('index.html', import.meta.url));
const server = createServer(({ url }, response) => {
  if (url === '/lobby') {
    lobby().then(
      (json) => response.writeHead(200, { 'content-type': 'application/json' }).end(json),
      () => response.writeHead(503).end(),
    );
  } else response.writeHead(200, { 'content-type': 'text/html; charset=utf-8' }).end(page);
});
new WebSocketServer({ server, maxPayload: 2_000 }).on('connection', (socket, { url = '' }) => {
  socket.on('error', () => socket.terminate());
  // A real service would authenticate the user here.
  const [, room = '', user = ''] = url.split('/');
  if (!NAME.test(room) || !NAME.test(user))
    return socket.close(1008, 'a name has 1 to 40 letters, digits or hyphens');
  sockets.set(socket, { room, user });
  const leave = presence.join({ room, user });
  const subscription = from(chats.create(room, { name: room }))
    .pipe(switchMap((chat) => chat.snapshots$))
    .subscribe({
      next: ({ value, context }) => send(socket, { type: 'state', value, ...context }),
      // The page reconnects, and so creates a lost room again.
      error: () => socket.close(ROOM_LOST),
    });
  socket.on('message', (text) => {
    if (isStopping) return;
    const said = chats.get(room).ask({ type: 'say', line: { user, text: String(text) } });
    answer(
      socket,
      'said',
      said.then((number) => ({ number })),
    );
  });
  socket.on('close', () => {
    subscription.unsubscribe();
    sockets.delete(socket);
    leave();
  });
});

/** `stopOnSignals` would exit without closing the sockets, so clients would miss their answers. */
async function stop(): Promise<void> {
  isStopping = true;
  server.close();
  await Promise.all(requests);
  const closed = [...sockets.keys()].map((socket) => once(socket, 'close'));
  for (const socket of sockets.keys()) socket.close(SERVICE_RESTART);
  await Promise.race([Promise.allSettled(closed), sleep(1_000)]);
  await Cluster.stop();
  process.exit();
}
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, stop);

// A list waits for this node's share of the rooms, so the next node may then stop.
await lobby();
await once(server.listen(Number(process.env.HTTP_PORT), '127.0.0.1'), 'listening');
console.log('ready');
