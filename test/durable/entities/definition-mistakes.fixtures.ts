import { createMachine, raise } from 'xstate';
import { defineKind } from '../../../src/durable/index.ts';
import { step } from '../../../src/machine.ts';

const actors = { notify: step(async () => {}) };
export const kindOf = (config: object, delays: object = {}) =>
  defineKind({ name: 'posts', machine: createMachine(config, { actors, delays } as never) });
export const waiting = (state: object) => ({
  initial: 'draft',
  states: { draft: { on: { plan: 'planned' } }, planned: state, sent: {} },
});
export const after = waiting({ after: { due: 'sent' } });
export const raised = waiting({
  entry: raise({ type: 'send' }, { delay: 'due' as never }),
  on: { send: 'sent' },
});
