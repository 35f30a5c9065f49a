/** A page's `can` for an event that `hasNoAttempt` guards. */
import { expect, onTestFinished, test } from 'vitest';
import { setup } from 'xstate';
import { defineKind, entities } from '../../src/durable/index.ts';
import { hasNoAttempt, step } from '../../src/machine.ts';
import { expose, web } from '../../src/web/index.ts';
import { KindNode } from '../durable/entities/kind-node.ts';
import { callerOf, framesOf, requestOf, statesIn } from './web-nodes.ts';

test('a page can cancel a queued step until its attempt begins', async () => {
  const ends: (() => void)[] = [];
  const send = step(() => new Promise<void>((resolve) => ends.push(resolve)), { concurrency: 1 });
  const machine = setup({ actors: { send } }).createMachine({
    initial: 'sending',
    states: {
      sending: {
        invoke: { id: 'send', src: 'send', onDone: 'sent' },
        on: { cancel: { guard: hasNoAttempt('send'), target: 'cancelled' } },
        meta: { defer: ['cancel'] },
      },
      sent: {},
      cancelled: {},
    },
  });
  const kind = defineKind({ name: 'mails', machine });
  const site = await KindNode.start([]);
  const served = entities(site.sim.node('n1').cluster, kind);
  await site.create(kind, 'first');
  await site.create(kind, 'second');
  const mails = expose(served, {
    read: () => true,
    send: () => true,
    events: { cancel: null },
    view: () => ({}),
  });
  const api = web({ caller: callerOf, kinds: { mails } });
  onTestFinished(() => api.close());
  const request = requestOf('watch', { entities: [{ kind: 'mails', key: 'second' }] });
  const frames = framesOf(await site.sim.settle(api(request)));
  await site.sim.advance(1_500);
  expect(statesIn(frames).at(-1)).toMatchObject({ value: 'sending', can: ['cancel'] });
  ends[0]?.();
  await site.sim.advance(3_000);
  expect(statesIn(frames).at(-1)).toMatchObject({ value: 'sending', can: [] });
});
