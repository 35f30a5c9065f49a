// Builds the parts of a kind as a chart. The items of a part are parallel regions.
import { judgeField } from '../oracles/fields.mjs';
import { idOf, itemsOf } from '../plan/jobs.mjs';
import { accept, inputsOf, logicOf } from './parts.mjs';

const OUTCOMES = ['done', 'failed', 'cancelled'];
/** Marks the jobs of the new release. It is spread, so that nodes do not watch its field. */
const BORN = { release: 2 };

export function chartOf(site) {
  const { world, node, kind } = site;
  const newField = node.release === 2 && kind.options.newField;
  const stamps = { value: 'old', function: () => 'old' };
  const { assign, setup } = world.chartmesh.xstate;
  const invoked = kind.parts.filter(({ type }) => ['step', 'child', 'tally'].includes(type));
  const working = kind.parts.map((part, index) => {
    const next = kind.parts[index + 1];
    const defers = part.type !== 'wait' && next?.type === 'wait';
    return [
      part.name,
      {
        ...stateOf(site, part, next?.name ?? 'done'),
        ...(defers && { meta: { defer: ['note'] } }),
      },
    ];
  });
  const finals = OUTCOMES.map((output) => [output, { type: 'final', output }]);
  return setup({
    actors: Object.fromEntries(invoked.map((part) => [part.name, logicOf(site, part)])),
    actions: {
      note: assign({ notes: ({ context, event }) => [...context.notes, event.id] }),
      keep: assign({ last: ({ event }) => accept(world, event.output) }),
    },
  }).createMachine({
    id: 'job',
    context: newField
      ? ({ input }) => ({ input, notes: [], last: null, stamp: 'new', ...BORN })
      : ({ input }) => ({ input, notes: [], last: null }),
    ...(stamps[newField] && { meta: { ifMissing: { stamp: stamps[newField] } } }),
    initial: kind.parts[0].name,
    states: Object.fromEntries([...working, ...finals]),
    on: { cancel: '.cancelled', note: { actions: 'note' } },
    output: ({ context, event: { output: outcome } }) => {
      const id = idOf(kind.name, context.input);
      if (newField) judgeField(world, kind, context, `ends on ${node.name}`);
      if (outcome === 'done') world.diary.done.add(id);
      return { outcome, value: id };
    },
  });
}

function stateOf({ world, kind }, part, target) {
  const { startEntity, isDefiniteFailure } = world.chartmesh;
  const inputs = ({ context }) => inputsOf(kind, part, context.input);
  if (part.type === 'sleep') return { after: { [part.ms]: target } };
  if (part.type === 'wait')
    return { on: { note: { target, actions: 'note' } }, after: { 45000: target } };
  if (part.type === 'start') return { always: { target, actions: startEntity(part.kind, inputs) } };
  const { mayFail, deadlineMs } = part.options;
  const guard = mayFail === 'always' ? undefined : isDefiniteFailure;
  const regions = itemsOf(part).map((item) => {
    const invoke = {
      id: `${part.name}-${item}`,
      src: part.name,
      input: (args) => inputs(args)[item],
      onDone: { target: 'over', actions: 'keep' },
      ...(mayFail && { onError: { target: '#job.failed', guard } }),
    };
    return [
      `item${item}`,
      { initial: 'busy', states: { busy: { invoke }, over: { type: 'final' } } },
    ];
  });
  return {
    type: 'parallel',
    states: Object.fromEntries(regions),
    onDone: target,
    ...(deadlineMs && { after: { [deadlineMs]: target } }),
  };
}
