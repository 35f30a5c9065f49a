// What sequences and charts share. `site` has the world, the node and the planned kind.
import { groupOf, idOf, innerId, itemsOf, limitOf, thirdOf } from '../plan/jobs.mjs';
import { callProvider } from './provider.mjs';

/** One input for each item of the part. */
export function inputsOf(kind, part, jobInput) {
  const id = idOf(kind.name, jobInput);
  return itemsOf(part).map((item) => {
    if (part.type === 'step') return { id, item };
    const inner = { id: innerId(id, part, item) };
    return part.type === 'tally' ? { key: 'all', payload: inner } : { input: inner };
  });
}

export function logicOf(site, part) {
  const { step, askEntity, runEntity } = site.world.chartmesh;
  if (part.type === 'step') return step(...stepArguments(site, part));
  if (part.type === 'tally') return askEntity('tally', 'add');
  const { onExit } = part.options;
  return runEntity(part.kind, {
    cancel: onExit ? { type: 'cancel', abort: onExit === 'abort' } : null,
  });
}

export function stepArguments(site, part, more) {
  const { retries, timeoutMs, atMostOnce } = part.options;
  const options = {
    retries,
    timeoutMs,
    atMostOnce,
    maxDelayMs: 8_000,
    ...limitOptions(site, part),
    ...more,
  };
  const given = Object.entries(options).filter(([, value]) => value !== undefined);
  return [(args) => callProvider(site, part, args), Object.fromEntries(given)];
}

function limitOptions({ world: { chartmesh, plan }, kind }, part) {
  const planned = limitOf(plan, part);
  if (!planned) return {};
  const { chosenLimit, group, priority, releaseAfterMs } = part.options;
  const limit = chartmesh.limit(planned.name, planned.options);
  const tenantOf = ({ input }) => groupOf(plan, idOf(kind.name, input));
  return {
    limit: chosenLimit ? () => limit : limit,
    group: (group || planned.options.perGroup || planned.options.groupRate) && tenantOf,
    priority: priority && ((args) => thirdOf(tenantOf(args))),
    releaseAfterMs,
  };
}

/** The application's own bug: it throws on some outputs, until the operator has fixed it. */
export function accept(world, output) {
  if (!world.isBugFixed && [output].flat().some((each) => each?.triggersBug))
    throw new Error('planned bug');
  return output;
}
