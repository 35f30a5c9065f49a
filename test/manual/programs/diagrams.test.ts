import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { createMachine, setup } from 'xstate';
import { chartsPage, drawing, PAGE_PATH } from '../../../scripts/diagrams.ts';

it('the diagrams in docs/internals/state-charts.md match the current machines', () => {
  const advice =
    'docs/internals/state-charts.md is stale: run `npm run docs:charts` and commit the result';
  expect(readFileSync(PAGE_PATH, 'utf8'), advice).toBe(chartsPage());
});

describe('the drawing of a chart', () => {
  it('nests states, and labels arrows with event, guard and delay', () => {
    const machine = setup({
      guards: { isReady: () => true },
      delays: { patience: 10 },
      actions: { note: () => {} },
    }).createMachine({
      id: 'lamp',
      initial: 'off',
      states: {
        off: { on: { press: [{ guard: 'isReady', target: 'on.dim' }, { actions: 'note' }] } },
        on: {
          initial: 'bright',
          on: { press: 'off', reset: '.dim' },
          after: { patience: 'off' },
          states: { dim: { always: { guard: 'isReady', target: 'bright' } }, bright: {} },
        },
      },
    });
    expect(drawing(machine)).toEqual([
      'stateDiagram-v2',
      '  [*] --> off',
      '  off',
      '  state on {',
      '    [*] --> bright',
      '    dim',
      '    bright',
      '  }',
      '  off --> dim : press [isReady]',
      '  on --> off : press / after patience',
      '  dim --> dim : reset',
      '  bright --> dim : reset',
      '  dim --> bright : always [isReady]',
    ]);
  });

  it('names two states with the same key by their paths', () => {
    const machine = createMachine({
      id: 'doors',
      type: 'parallel',
      states: {
        left: { initial: 'shut', states: { shut: { on: { pull: 'open' } }, open: {} } },
        right: { initial: 'shut', states: { shut: {} } },
      },
    });
    expect(drawing(machine)).toContain('  left_shut --> open : pull');
    expect(drawing(machine)).toContain('    state "shut" as right_shut');
  });

  it('refuses a guard that has no name to show', () => {
    const machine = createMachine({
      initial: 'off',
      states: { off: { on: { press: { guard: () => true, target: 'on' } } }, on: {} },
    });
    expect(() => drawing(machine)).toThrow('name it in setup()');
  });
});
