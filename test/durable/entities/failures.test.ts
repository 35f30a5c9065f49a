/** A failed ask says whether its event may have run. */
import { beforeAll, expect, test, vi } from 'vitest';
import { assign, sendTo, setup } from 'xstate';
import { EntityRef } from '../../../src/actors/refs/entity-ref.ts';
import { reply } from '../../../src/actors/refs/reply.ts';
import { type EntityErrorReason, entities, StoreError } from '../../../src/durable/index.ts';
import { MemorySession } from '../../../src/durable/store/memory/memory-session.ts';
import type { Delivered } from '../../../src/index.ts';
import { Service } from './service.ts';

const NOTE = { type: 'note' } as const;
const KEEP = { type: 'keep' } as const;

/** Answers `note`, and never replies to `keep`. */
const desk = setup({
  types: {} as { events: { readonly type: 'note' | 'keep'; readonly replyTo?: unknown } },
}).createMachine({
  context: { kept: null as unknown },
  on: {
    note: { actions: reply(() => 'noted') },
    keep: { actions: assign({ kept: ({ event }) => event.replyTo }) },
  },
});

/** Forwards `keep`, so that the receiver has to answer. */
const porterFor = (receiver: EntityRef) =>
  setup({ types: {} as { events: { readonly type: 'keep' } } }).createMachine({
    on: { keep: { actions: sendTo(receiver, ({ event }) => event) } },
  });

let service: Service;
let isAway = false;
beforeAll(async () => {
  service = await Service.start({
    nodes: ['n1'],
    kinds: ({ cluster }) => [
      { name: 'desks', machine: desk },
      {
        name: 'porters',
        machine: porterFor(entities(cluster, { name: 'desks' }).get('of the porter')),
      },
    ],
    fate: () => (isAway ? { lost: 'refused' } : null),
  });
});

/** Does something while the ask is pending. */
function during(asked: Promise<unknown>, then: () => unknown): Promise<unknown> {
  service.simulation.clock.setTimeout(then, 50);
  return asked;
}

type Case = readonly [
  event: string,
  reason: EntityErrorReason,
  delivered: Delivered,
  ask: (ref: EntityRef) => Promise<unknown>,
];

test.each<Case>([
  ['that is none', 'not_an_event', 'no', (ref) => ref.ask('note')],
  ['that would stop it', 'not_an_event', 'no', (ref) => ref.ask({ type: 'xstate.stop' })],
  [
    'from a program without entities',
    'not_used',
    'no',
    ({ kind, key }) => new EntityRef({ entities: null }, kind, key).ask(NOTE),
  ],
  [
    'for a kind that no node serves',
    'not_served',
    'no',
    ({ key }) => service.of('nobody').get(key).ask(NOTE, { timeoutMs: 200 }),
  ],
  [
    'that is cancelled before',
    'cancelled',
    'no',
    (ref) => ref.ask(NOTE, { signal: AbortSignal.abort() }),
  ],
  [
    'that is cancelled after its write',
    'cancelled',
    'yes',
    (ref) => {
      const patience = new AbortController();
      return during(ref.ask(KEEP, { signal: patience.signal }), () => patience.abort());
    },
  ],
  ['without an answer', 'timeout', 'yes', (ref) => ref.ask(KEEP, { timeoutMs: 100 })],
  [
    'whose record the store does not permit',
    'store',
    'no',
    (ref) => {
      const refusal = new StoreError('memory', 'permission', 'undone');
      vi.spyOn(MemorySession.prototype, 'write').mockRejectedValue(refusal);
      return ref.ask(NOTE).finally(() => vi.restoreAllMocks());
    },
  ],
  [
    'whose entity the store refuses to read',
    'store',
    'no',
    (ref) => {
      const refusal = new StoreError('memory', 'refused', 'undone');
      vi.spyOn(MemorySession.prototype, 'read').mockRejectedValue(refusal);
      return ref.ask(NOTE).finally(() => vi.restoreAllMocks());
    },
  ],
  [
    'whose record gets no reply, and then cannot be read',
    'store',
    'maybe',
    (ref) => {
      vi.spyOn(MemorySession.prototype, 'write').mockImplementation(async () => {
        const refusal = new StoreError('memory', 'permission', 'undone');
        vi.spyOn(MemorySession.prototype, 'read').mockRejectedValue(refusal);
        throw new StoreError('memory', 'timeout', 'unknown');
      });
      return ref.ask(NOTE).finally(() => vi.restoreAllMocks());
    },
  ],
  [
    'that needs a store that is away',
    'timeout',
    'maybe',
    async (ref) => {
      isAway = true;
      return ref.ask(NOTE, { timeoutMs: 500 }).finally(() => {
        isAway = false;
      });
    },
  ],
  [
    'of an entity that is forgotten',
    'forgotten',
    'yes',
    (ref) => during(ref.ask(KEEP), () => service.of('desks').forget(ref.key)),
  ],
])('an event %s fails with %s, delivered: %s', async (event, reason, delivered, ask) => {
  const { simulation } = service;
  const ref = service.of('desks').get(event);
  await expect(simulation.settle(ask(ref))).rejects.toMatchObject({ reason, delivered });
  if (delivered === 'no') expect(await simulation.settle(ref.snapshot())).toBeUndefined();
});

test('a forwarded request to a forgotten receiver fails as forgotten, without a dead letter', async () => {
  const { simulation } = service;
  const errors: unknown[] = [];
  const letters = simulation.node('n1').cluster.actors.deadLetters$;
  letters.subscribe(({ error }) => errors.push(error));
  const asked = during(service.of('porters').get('p').ask(KEEP), () =>
    service.of('desks').forget('of the porter'),
  );
  await expect(simulation.settle(asked)).rejects.toMatchObject({
    reason: 'forgotten',
    delivered: 'yes',
  });
  expect(errors).toEqual([]);
});
