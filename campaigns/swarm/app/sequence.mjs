// Builds the parts of a kind as a sequence.
import { idOf } from '../plan/jobs.mjs';
import { withNotice } from './notices.mjs';
import { accept, inputsOf, logicOf, stepArguments } from './parts.mjs';

/** `renames` has the new names of parts, by their planned names. */
export function sequenceOf(site, renames) {
  const { world, kind } = site;
  const nameOf = ({ name }) => renames[name] ?? name;
  const withParts = kind.parts.reduce(
    (built, part) => append(site, built, nameOf(part), part),
    world.chartmesh.sequence(),
  );
  return withNotice(site, withParts).done((data) => {
    accept(world, data[nameOf(kind.parts.at(-1))]);
    const id = idOf(kind.name, data);
    world.diary.done.add(id);
    return id;
  });
}

function append(site, built, name, part) {
  const { width, atMostOnce, mayFail } = part.options;
  const inputs = (data) => inputsOf(site.kind, part, data);
  // A step with `atMostOnce` refuses `mayFail: 'always'`.
  const options = mayFail ? { mayFail: atMostOnce ? true : mayFail } : {};
  if (part.type === 'sleep' || part.type === 'wait') return built.sleep(name, part.ms ?? 1);
  if (part.type === 'start') return built.start(name, part.kind, inputs);
  if (width) return built.each(name, inputs, logicOf(site, part), options);
  if (part.type === 'step') return built.step(name, ...stepArguments(site, part, options));
  return built.invoke(name, (data) => inputs(data)[0], logicOf(site, part), options);
}
