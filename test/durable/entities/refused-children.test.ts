/** A child entity whose creation is refused: its parent gets the error, or it is a dead letter. */
import { expect, test } from 'vitest';
import { createMachine, sendParent } from 'xstate';
import { defineKind } from '../../../src/durable/index.ts';
import { KindNode } from './kind-node.ts';

const CANCEL = { type: 'cancel' };

test.each([
  ['an event', { on: { go: { actions: sendParent(CANCEL) } } }],
  ['the start', { entry: sendParent(CANCEL) }],
])(
  '`sendParent` at %s of an entity fails, and suggests `sendTo(entity(kind, key), event)`',
  async (_, config) => {
    const kind = defineKind({ name: 'parcels', machine: createMachine(config), input: () => {} });
    const site = await KindNode.start([kind]);
    expect(await site.ask(kind, 'p', 'go')).toMatchObject({
      reason: 'threw',
      cause: { message: expect.stringContaining('use sendTo(entity(kind, key), event)') },
    });
  },
);
