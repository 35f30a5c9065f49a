import { onTestFinished } from 'vitest';
import { assign, createMachine } from 'xstate';
import { fieldsOf } from '../../../src/fields.ts';
import { reply } from '../../../src/machine.ts';
import { listByFind } from '../store/list.ts';
import { Deploy, kindOf } from './deploy.ts';

export function deployed(): Deploy {
  const deploy = new Deploy();
  onTestFinished(() => deploy.sim.dispose());
  return deploy;
}

export const upTo = (count: number) => Array.from({ length: count }, (_, n) => `k${n}`);

export const counterOf = (field: string, open: object = {}, implementations: object = {}) =>
  createMachine(
    {
      context: { [field]: 0 },
      initial: 'open',
      on: {
        add: {
          actions: assign(({ context }) => ({ [field]: Number(fieldsOf(context)[field]) + 1 })),
        },
        look: { actions: reply(({ context }) => context) },
        break: '.breaking',
      },
      states: {
        open,
        late: {},
        breaking: { after: { 10: { target: 'open', guard: () => JSON.parse('') } } },
      },
    },
    implementations,
  );

export const FIRST = kindOf('counters', counterOf('n'));
export const SECOND = kindOf('counters', counterOf('count'), {
  1: { context: ({ n }: { n: number }) => ({ count: n }) },
});

/** Creates `count` counters of version 1, each with the value 1. */
export async function counters(count: number): Promise<Deploy> {
  const deploy = deployed();
  await deploy.serve(FIRST);
  await deploy.sim.settle(Promise.all(upTo(count).map((k) => deploy.tell('counters', k, ['add']))));
  await deploy.sim.advance(2_000);
  return deploy;
}

export async function rowsOf({ sim }: Deploy) {
  const session = await sim.store.open('default', sim.clock);
  return sim.settle(listByFind(session, { kind: 'counters', limit: 1_000 }));
}
