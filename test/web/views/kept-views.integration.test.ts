import { expect, test } from 'vitest';
import { run } from '../../../harness/child-process.mjs';
import { freePort } from '../../support/free-port.ts';
import { openBoard, TEXT } from '../board.ts';
import { RandomJson } from '../random-json.ts';

test.each([1, 2, 3])(
  'a page that gets patches always shows exactly its own view, despite delays, lost responses and revoked access: seed %i',
  async (seed) => {
    const random = new RandomJson(seed);
    const { sim, settle, page } = await openBoard({ streamMs: 8_000 });
    const [ann, bob] = [page('ann'), page('bob')];
    const history: unknown[] = [null];
    const shown: { user: string; round: number; json: string }[] = [];
    for (const { user, actor } of [ann, bob]) {
      actor.subscribe(({ context }) => {
        if (context) shown.push({ user, round: context.round, json: JSON.stringify(context) });
      });
    }
    for (let round = 1; round <= 60; round += 1) {
      const { line } = random.below(2) ? ann : bob;
      line.delayMs = random.below(4) ? 0 : 400;
      line.loses = ['ask', 'watch'][random.below(10)] ?? '';
      history.push(random.edited(history.at(-1)));
      const { actor } = round % 10 === 0 || random.below(2) ? ann : bob;
      await settle(actor.ask({ type: 'set', json: JSON.stringify(history.at(-1)) }));
      await sim.advance(random.below(300));
    }
    await sim.advance(10_000);
    expect(shown.length).toBeGreaterThan(100);
    for (const { user, round, json } of shown) {
      const hands = ['ann', 'bob'].map((id) => ({
        of: id === user ? `${round} secret of ${id}` : '',
      }));
      expect(json).toBe(JSON.stringify({ round, data: history[round], text: TEXT, hands }));
    }
    for (const { actor, line } of [ann, bob]) {
      expect(actor.getSnapshot().context?.round).toBe(60);
      expect(line.received).toContain('"type":"change"');
      expect(line.received).toContain('"since"');
    }
    expect(ann.line.received).not.toContain('of bob');
    expect(bob.line.received).not.toMatch(/of ann|9 secret/);
  },
);

test('a view that the handler remembers for later patches does not keep the process from exiting', {
  timeout: 60_000,
}, async () => {
  const program = `
    import { Cluster } from 'chartmesh';
    import { rooms } from 'chartmesh/rooms';
    import { expose, web } from 'chartmesh/web';
    import { createMachine } from 'xstate';
    await Cluster.start({ nodeName: 'a', host: '127.0.0.1', port: ${await freePort()}, logger: false });
    const boards = rooms(Cluster, { name: 'boards', machine: createMachine({ on: { go: {} } }) });
    await boards.create('b');
    const view = () => 'x'.repeat(2_000);
    const rules = { read: () => true, send: () => true, events: { go: null }, view };
    const kinds = { boards: expose(boards, rules) };
    const api = web({ caller: () => ({ id: 'ann' }), kinds, limits: { streamMs: 3_600_000 } });
    const response = await api(new Request('http://board.test/ask', {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ kind: 'boards', key: 'b', once: '1', event: { type: 'go' }, has: [] }),
    }));
    console.log(await response.text());
    await Cluster.stop();`;
  const args = ['--input-type=module', '--eval', program];
  const { status, stdout } = await run(process.execPath, args, { timeout: 50_000 });
  expect(status).toBe(0);
  expect(JSON.parse(stdout)).toHaveProperty('tag');
});
