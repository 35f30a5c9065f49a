/** An entity with a large view, and handlers behind a round-robin proxy. */
import * as v from 'valibot';
import { onTestFinished } from 'vitest';
import { assign, createMachine } from 'xstate';
import { connect } from '../../src/client/index.ts';
import type { Outcome } from '../../src/client/protocol.ts';
import { defineKind, entities } from '../../src/durable/index.ts';
import { createSimulation, seededRandom } from '../../src/testing/index.ts';
import { expose, web } from '../../src/web/index.ts';
import { callerOf, framesOf, type Options, requestOf } from './web-nodes.ts';

export const TEXT = 'x'.repeat(10_000);
const TODAY = { createSimulation, defineKind, entities, expose, web };

const machine = createMachine({
  context: { round: 0, json: 'null', text: TEXT, hands: [{ of: 'ann' }, { of: 'bob' }] },
  on: {
    set: {
      actions: assign(({ context, event }) => ({ round: context.round + 1, json: event.json })),
    },
  },
});

/** Bob may not read in each tenth round. Callers named `solo` have a text of their own. */
export async function openBoard(limits: Options['limits'] = {}, build = TODAY) {
  const sim = build.createSimulation({ seed: 1, nodes: 1 });
  sim.start();
  const boards = build.entities(
    sim.node('n1').cluster,
    build.defineKind({ name: 'boards', machine }),
  );
  const reused = {};
  const exposed = build.expose(boards, {
    read: ({ caller, context }) => caller.id !== 'bob' || context.round % 10 !== 9,
    send: () => true,
    events: { set: v.object({ json: v.string() }) },
    // A view may modify its context, and return one object to all callers.
    view: ({ caller: { id }, context: { round, json, text, hands } }) => {
      for (const hand of hands) hand.of = hand.of === id ? `${round} secret of ${id}` : '';
      const own = id.startsWith('solo') ? id + text : text;
      return Object.assign(reused, { round, data: JSON.parse(json), text: own, hands });
    },
  });
  const handler = () => build.web({ caller: callerOf, limits, kinds: { boards: exposed } });
  const [first, second] = [handler(), handler()];
  const settle = <T>(promise: Promise<T>) => sim.settle(promise, { withinMs: 120_000 });
  onTestFinished(async () => {
    for (const api of [first, second]) api.close();
    await sim.dispose();
  });
  await settle(boards.create('b'));
  const target = { kind: 'boards', key: 'b' };
  let events = 0;

  async function ask(user: string, has?: unknown, api = first): Promise<Outcome> {
    const body = { ...target, event: { type: 'set', json: '1' }, once: `e${events++}`, has };
    const response = await settle(api(requestOf('ask', body, { user })));
    await sim.advance(200);
    return (await response.json()) as Outcome;
  }

  async function watch(user: string) {
    const request = requestOf('watch', { entities: [target], changes: true }, { user });
    const frames = framesOf(await settle(first(request)));
    await sim.advance(100);
    return frames;
  }

  /**
   * Opens a client. Its `line` records everything that the page has received, and can delay or lose
   * the next chunk.
   */
  function page(user: string, open = connect) {
    const line = { received: '', requests: 0, delayMs: 0, loses: '' };
    const fetch = async (url: string, init: RequestInit) => {
      const response = await (line.requests++ % 2 ? first : second)(new Request(url, init));
      const wire = new TransformStream({
        async transform(chunk, controller) {
          if (line.loses === url.split('/').pop()) {
            line.loses = '';
            throw new TypeError('reset');
          }
          const delayMs = url.endsWith('watch') ? line.delayMs : 0;
          await new Promise<void>((resolve) => sim.clock.setTimeout(resolve, delayMs));
          line.received += Buffer.from(chunk).toString();
          controller.enqueue(chunk);
        },
      });
      return new Response(response.body?.pipeThrough(wire), response);
    };
    const random = seededRandom(1).fork(user);
    const options = { headers: () => ({ user }), fetch, clock: sim.clock, random };
    const actor = open<typeof first>('http://board.test', options).entity('boards', 'b');
    actor.subscribe(() => {});
    return { user, actor, line };
  }

  return { sim, settle, second, ask, watch, page };
}
