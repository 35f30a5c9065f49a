/** The recipes of docs/recipes/cursors.md. `test/processes/web/stroke.test.ts` runs one in a browser. */
import { once } from 'node:events';
import { describe, expect, onTestFinished, test } from 'vitest';
import { WebSocket } from 'ws';
import { blockOf } from '../../../harness/manual/blocks.ts';
import { connect } from '../../../src/client/index.ts';
import { rooms } from '../../../src/rooms/index.ts';
import { createSimulation, seededRandom } from '../../../src/testing/index.ts';
import { freePort } from '../../support/free-port.ts';
import { runFiles } from '../pages/run-program.ts';
import { load, replaced } from './load-source.ts';

const SERVER = {
  'api.ts': blockOf('docs/recipes/cursors.md', '// api.ts'),
  'board.ts': blockOf('docs/recipes/cursors.md', '// board.ts'),
};

async function startSimulation() {
  const sim = createSimulation({ seed: 1, nodes: 1 });
  onTestFinished(() => sim.dispose());
  sim.start();
  await sim.advance(2_000);
  return { sim, cluster: sim.node('n1').cluster };
}

describe('the pen of the shared whiteboard', () => {
  async function openBoard(roundTripMs: number) {
    const { sim, cluster } = await startSimulation();
    const { boards, api } = (await load(SERVER)).serveBoards(cluster);
    onTestFinished(() => api.close());
    await sim.settle(boards.create('sketch'));
    const link = { isDown: false, statuses: new Set<number>() };
    const travel = () => new Promise<void>((go) => sim.clock.setTimeout(go, roundTripMs / 2));
    async function fetch(url: string, init: RequestInit) {
      if (link.isDown) throw new TypeError('fetch failed');
      await travel();
      const response = await api(new Request(`http://localhost${url}`, init));
      link.statuses.add(response.status);
      return travel().then(() => response);
    }
    // The page gets the simulated network and clock in place of those of a browser.
    const source = replaced(
      blockOf('docs/recipes/cursors.md', '// pen.ts'),
      /import \{ connect \}.*/,
      'let connect, setTimeout; export const use = (given) => ({ connect, setTimeout } = given);',
    );
    const page = await load({ 'pen.ts': source });
    page.use({
      connect: (url: string, options: object) =>
        connect(url, { ...options, fetch, clock: sim.clock, random: seededRandom(1) }),
      setTimeout: (fire: () => void, ms: number) => sim.clock.setTimeout(fire, ms),
    });
    const pen = page.openPen('ann', 'sketch');
    const subscription = pen.board.subscribe(() => {});
    await sim.advance(1_000);
    /** Draws at 120 Hz, with coordinates as long as those of a real pointer. */
    async function draw(length: number) {
      const stroke = Array.from({ length }, (_, at) => [at + 1 / 3, at + 2 / 3]);
      for (const point of stroke) {
        pen.move(point, true);
        await sim.advance(1_000 / 120);
      }
      return stroke;
    }
    const stored = async () =>
      Object(await sim.settle(boards.get('sketch').snapshot())).context as Record<string, unknown>;
    return { sim, pen, link, subscription, draw, stored };
  }

  test.each([0, 150])(
    'delivers a whole stroke promptly over a link with a round trip of %i ms, without hitting the rate limit',
    async (ms) => {
      const { sim, pen, link, draw, stored } = await openBoard(ms);
      const stroke = await draw(600);
      expect(pen.points().at(-1)).toEqual(stroke.at(-1));
      await sim.advance(400);
      expect((await stored()).points).toEqual(stroke);
      expect(pen.points()).toEqual(stroke);
      expect([...link.statuses]).toEqual([200]);
    },
  );

  test('shows a stroke drawn during an outage, and delivers it afterwards even if it is larger than `bodyBytes`', async () => {
    const { sim, pen, link, draw, stored } = await openBoard(40);
    link.isDown = true;
    const stroke = await draw(2_400);
    expect(JSON.stringify(stroke).length).toBeGreaterThan(65_536);
    expect(pen.points()).toEqual(stroke);
    link.isDown = false;
    await sim.advance(3_000);
    expect((await stored()).points).toEqual(stroke);
  });

  test('moves the cursor without drawing a point, and the cursor disappears when its user leaves', async () => {
    const { sim, pen, subscription, stored } = await openBoard(40);
    pen.move([120, 80], false);
    await sim.advance(200);
    expect(await stored()).toMatchObject({ cursors: [{ by: 'ann', at: [120, 80] }], points: [] });
    subscription.unsubscribe();
    await sim.advance(8_000);
    expect((await stored()).cursors).toEqual([]);
  });
});

describe('the chat', () => {
  async function openChat() {
    const { sim, cluster } = await startSimulation();
    const { chat } = await load({ 'chat.ts': blockOf('docs/recipes/cursors.md', '// chat.ts') });
    const room = await sim.settle(rooms(cluster, { name: 'chats', machine: chat }).create('c'));
    const tell = (event: object) => sim.settle(room.ask(event as never));
    return { sim, tell, state: async () => Object(await sim.settle(room.snapshot())) };
  }

  test('shows each new reaction once, even if the page skips states', async () => {
    const { tell, state } = await openChat();
    const source = blockOf('docs/recipes/cursors.md', '// reactions.ts');
    const shown: string[] = [];
    const { onReactions } = await load({ 'reactions.ts': source });
    const subscriber = onReactions((emoji: string) => shown.push(emoji));
    subscriber({ status: 'loading' });
    for (const emojis of [['old'], ['a', 'a', 'b'], [], ['c']]) {
      for (const emoji of emojis) await tell({ type: 'react', emoji });
      subscriber(await state());
    }
    expect(shown).toEqual(['a', 'a', 'b', 'c']);
  });

  test('ends each typing indicator three seconds after the last event of its user', async () => {
    const { sim, tell, state } = await openChat();
    const typingAfter = (ms: number) =>
      sim.advance(ms).then(async () => (await state()).context.typing);
    for (const by of ['ann', 'bob']) await tell({ type: 'type', by });
    expect(await typingAfter(2_000)).toEqual(['ann', 'bob']);
    await tell({ type: 'type', by: 'ann' });
    expect(await typingAfter(2_000)).toEqual(['ann']);
    expect(await typingAfter(1_100)).toEqual([]);
  });
});

test('cursor positions reach the WebSockets of another process, and bad input or a deleted room closes a socket', async () => {
  const nodePorts = [await freePort(), await freePort()];
  const files = {
    ...SERVER,
    'socket.ts': blockOf('docs/recipes/cursors.md', '// socket.ts'),
    'main.ts': `
      import { Cluster } from 'chartmesh';
      import { filter, firstValueFrom } from 'rxjs';
      import { WebSocketServer } from 'ws';
      import { serveBoards } from './api.ts';
      import { attach } from './socket.ts';
      const seeds = '${nodePorts.map((port) => `127.0.0.1:${port}`)}';
      await Cluster.start({ nodeName: 'n', host: '127.0.0.1', port: +process.argv[2], seeds });
      await firstValueFrom(Cluster.availableNodes$.pipe(filter((all) => all.length > 0)));
      const { boards } = serveBoards(Cluster);
      await boards.create('sketch');
      const server = new WebSocketServer({ host: '127.0.0.1', port: 0 });
      server.on('connection', (socket, { url }) => {
        if (url === '/forget') boards.forget('sketch');
        else attach(socket, boards, ...url.split('/').slice(1));
      });
      server.on('listening', () => console.log(server.address().port));`,
  };
  const nodes = nodePorts.map((port) => runFiles(files, 'main.ts', { args: [`${port}`] }));
  const ports = await Promise.all(nodes.map((node) => node.until(/\d+/)));
  async function visit(node: number, path: string) {
    const socket = new WebSocket(`ws://127.0.0.1:${ports[node]}/${path}`);
    onTestFinished(() => socket.terminate());
    const visitor = { socket, cursors: [], closed: once(socket, 'close').then(String) };
    socket.on('message', (data) => (visitor.cursors = JSON.parse(String(data))));
    await once(socket, 'open');
    return visitor;
  }
  const [ann, bob] = [await visit(0, 'sketch/ann'), await visit(1, 'sketch/bob')];
  for (const text of ['1,2', '120,80']) ann.socket.send(text);
  await expect.poll(() => bob.cursors).toEqual([{ by: 'ann', at: [120, 80] }]);
  bob.socket.send('left');
  expect(await bob.closed).toBe('1008,send x,y');
  await visit(1, 'forget');
  expect(await ann.closed).toBe('1000,');
  const late = await visit(0, 'sketch/cem');
  late.socket.send('1,2');
  expect(await late.closed).toBe('1011,not_found');
});
