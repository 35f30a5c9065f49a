/**
 * The programs for 0.6.0 that are most likely to be broken by the changes in how a web handler
 * reports errors.
 */
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { assign, createMachine } from 'xstate';
import type { Build } from './member.ts';
import { describeRelease } from './release.ts';
import { webModulesOf } from './web-modules.ts';

const OLD = '0.6.0';
const burn = {
  actions: assign(() => {
    throw new Error('a blown fuse');
  }),
};
const earlier = createMachine({ initial: 'off', states: { off: { on: { burn } } } });
const later = createMachine({
  initial: 'off',
  states: { off: { on: { burn, flip: 'on' } }, on: { on: { flip: 'off' } } },
});

/** A page watches a lamp during a deploy, through a handler that lacks the worker's state `on`. */
async function open(build: Build, options = {}) {
  const modules = await webModulesOf(build);
  const { defineKind, entities } = modules;
  const sim = modules.createSimulation({ seed: 1, nodes: 2 });
  sim.start();
  const served = entities(sim.node('n1').cluster, defineKind({ name: 'lamps', machine: later }));
  const kind = defineKind({ name: 'lamps', machine: earlier });
  const lamps = modules.expose(entities(sim.node('n2').cluster, kind), {
    read: () => true,
    send: () => true,
    events: { burn: null },
    view: () => ({}),
  });
  const api = modules.web({ caller: () => ({ id: 'ann' }), kinds: { lamps }, ...options });
  onTestFinished(async () => {
    vi.restoreAllMocks();
    api.close();
    await sim.dispose();
  });
  const lamp = await sim.settle(served.create('desk'));
  const client = modules.connect<typeof api>('http://localhost/', {
    clock: sim.clock,
    random: modules.seededRandom(1),
    fetch: (url: string, init: RequestInit) => api(new Request(url, init)),
  });
  const page = client.entity('lamps', 'desk');
  page.subscribe(() => {});
  await sim.advance(2_000);
  async function flip() {
    await sim.settle(lamp.ask({ type: 'flip' }));
    await sim.advance(500);
  }
  return { sim, page, flip };
}

describeRelease(OLD, 'the errors of a web handler with release', () => {
  describe.each([OLD, 'today'] as const)('on %s', (build) => {
    test("`onError` gets XState's text for an unknown state, and the page recovers", async () => {
      const errors: Error[] = [];
      const { page, flip } = await open(build, { onError: (error: Error) => errors.push(error) });
      await flip();
      expect(page.getSnapshot()).toMatchObject({ stale: true, value: 'off' });
      expect(errors).toEqual([expect.any(Error)]);
      expect(errors[0]?.message).toContain("State 'on' does not exist");
      expect(Object(errors[0]).code).toBe(build === OLD ? undefined : 'UNKNOWN_STATE');
      await flip();
      expect(page.getSnapshot()).toMatchObject({ stale: false, value: 'off' });
    });

    test("the warning of a failed event is one line, with the page's id and a JSON string", async () => {
      const { sim, page } = await open(build);
      const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
      const error = await sim.settle(page.ask({ type: 'burn' }).catch((thrown) => thrown));
      expect(warn.mock.calls).toEqual([[expect.any(String), { code: 'CHARTMESH_WEB_FAILED' }]]);
      const line = String(warn.mock.calls[0]?.[0]);
      const [, id, text = ''] = /^A web request failed \((.+?)\): (".*")$/.exec(line) ?? [];
      expect(error.id).toBe(id);
      expect(JSON.parse(text)).toContain('The event for lamps/desk failed: the machine threw');
      if (build === 'today') expect(text).toContain('a blown fuse');
    });
  });
});
