/**
 * The programs for 0.6.0 that are most likely to be broken by how today's client waits in a hidden
 * page, or by how today's handler reports overloads.
 */
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { createMachine } from 'xstate';
import { DURABLE } from '../../src/limits/durable.ts';
import type { Build } from './member.ts';
import { describeRelease } from './release.ts';
import { webModulesOf } from './web-modules.ts';

const OLD = '0.6.0';
const machine = createMachine({
  initial: 'off',
  states: { off: { on: { flip: 'on' } }, on: { on: { flip: 'off' } } },
});

/** The lamps `desk` and `broken`, whose view throws, and a page. Requests and frames take 30 ms. */
async function open(build: Build) {
  const modules = await webModulesOf(build);
  const sim = modules.createSimulation({ seed: 1, nodes: 1 });
  sim.start();
  const kind = modules.defineKind({ name: 'lamps', machine, input: () => ({}) });
  const lamps = modules.entities(sim.node('n1').cluster, kind);
  const exposed = modules.expose(lamps, {
    read: () => true,
    send: () => true,
    create: () => true,
    events: { flip: null },
    view({ key }) {
      if (key === 'broken') throw new Error('a faulty view');
      return {};
    },
  });
  const errors: string[] = [];
  const api = modules.web({
    caller: () => ({ id: 'ann' }),
    onError: (error) => errors.push(Object(error).reason ?? Object(error).message),
    kinds: { lamps: exposed },
  });
  onTestFinished(async () => {
    vi.unstubAllGlobals();
    api.close();
    await sim.dispose();
  });
  for (const key of ['desk', 'broken']) await sim.settle(lamps.create(key));

  const document = Object.assign(new EventTarget(), { hidden: false });
  vi.stubGlobal('document', document);
  vi.stubGlobal('navigator', { onLine: true });
  vi.stubGlobal('location', { href: 'http://localhost/' });
  vi.stubGlobal('addEventListener', document.addEventListener.bind(document));
  const travel = () => new Promise<void>((resolve) => sim.clock.setTimeout(resolve, 30));
  const client = modules.connect<typeof api>('http://localhost/', {
    clock: sim.clock,
    random: modules.seededRandom(1),
    async fetch(url: string, init: RequestInit) {
      await travel();
      const response = await api(new Request(url, init));
      if (!url.endsWith('watch')) return response;
      const line = new TransformStream({
        transform: (chunk, controller) => travel().then(() => controller.enqueue(chunk)),
      });
      return new Response(response.body?.pipeThrough(line), response);
    },
  });
  async function watch(key: string, forMs = 500) {
    const lamp = client.entity('lamps', key);
    lamp.subscribe(() => {});
    await sim.advance(forMs);
    return lamp;
  }
  function hide() {
    document.hidden = true;
    document.dispatchEvent(new Event('visibilitychange'));
  }
  /** Occupies all of the node's slots for open requests for 3 s. */
  function overload() {
    const unserved = modules.entities(sim.node('n1').cluster, { name: 'unserved' }).get('key');
    for (let asks = 0; asks < DURABLE.maxOpenRequests; asks += 1)
      unserved.ask({ type: 'flip' }, { timeoutMs: 3_000 }).catch(() => {});
  }
  return { sim, lamps, errors, document, watch, hide, overload };
}

describeRelease(OLD, 'browser clients of today’s build and of release', () => {
  describe.each([OLD, 'today'] as const)('on %s', (build) => {
    test.each([
      ['desk', 0],
      ['new', 0],
      ['new', 80],
    ])('the events for the key %s run if the page is hidden after %i ms', async (key, ms) => {
      const { sim, watch, hide } = await open(build);
      const lamp = await watch(key);
      const flip = () => lamp.ask({ type: 'flip' }, { timeoutMs: 800 });
      const flips = Promise.all([flip(), flip(), flip()]);
      await sim.advance(ms);
      hide();
      await sim.settle(flips);
      expect(lamp.getSnapshot().value).toBe('on');
    });

    test('a page that is hidden while it loads gets its state at once', async () => {
      const { sim, watch, hide } = await open(build);
      const lamp = await watch('desk', 20);
      hide();
      await sim.advance(300);
      expect(lamp.getSnapshot().value).toBe('off');
    });

    test('a hidden page polls within a second, and at once when it is online again', async () => {
      const { sim, lamps, document, watch, hide } = await open(build);
      const lamp = await watch('desk');
      hide();
      await sim.settle(lamps.get('desk').ask({ type: 'flip' }));
      await sim.advance(1_000);
      expect(lamp.getSnapshot().value).toBe('on');
      await sim.settle(lamps.get('desk').ask({ type: 'flip' }));
      document.dispatchEvent(new Event('online'));
      await sim.advance(300);
      expect(lamp.getSnapshot().value).toBe('off');
    });

    test('an event sent during an overload is applied afterwards, and another error during the overload still reaches `onError`', async () => {
      const { sim, errors, watch, overload } = await open(build);
      const lamp = await watch('desk');
      overload();
      const flip = lamp.ask({ type: 'flip' });
      await sim.advance(100);
      await watch('broken');
      expect(errors).toEqual(build === OLD ? ['a faulty view'] : ['overloaded', 'a faulty view']);
      await sim.settle(flip);
      expect(lamp.getSnapshot().value).toBe('on');
    });
  });
});
