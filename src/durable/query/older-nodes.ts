/** Explains why a node of an older release has refused a filter that this release accepts. */
import { EntityError, InvalidEntityOptionError } from '../../errors/durable.ts';
import { fieldsOf } from '../../fields.ts';

/** The options of `list` and `count` that nodes up to 0.3.0 refuse as unknown. */
const LATER_OPTIONS = ['keyPrefix', 'internal'];

/**
 * Sends a filter that `checkFilter` has accepted. If a node of an older release refuses it with
 * "unknown option", that error would wrongly blame the caller, so it is replaced by an
 * `EntityError` with the reason `not_served`.
 */
export async function askWithFilter<T>(
  kind: string,
  filter: object,
  ask: (filter: object) => Promise<T>,
): Promise<T> {
  const given = fieldsOf(filter);
  // Older nodes also refuse an unknown option whose value is `undefined`.
  const isSent = ([name, value]: [string, unknown]) =>
    value !== undefined || !LATER_OPTIONS.includes(name);
  try {
    return await ask(Object.fromEntries(Object.entries(filter).filter(isSent)));
  } catch (error) {
    if (!(error instanceof InvalidEntityOptionError)) throw error;
    const isRefused = (name: string) =>
      given[name] !== undefined && new RegExp(`unknown option\\W+${name}\\b`).test(error.message);
    // Nodes up to 0.5.0 lack `queued`, `running` and `delayed`.
    const lacksStatus = error.message.includes("status must be 'active', 'done' or 'halted', got");
    if (!lacksStatus && !LATER_OPTIONS.some(isRefused)) throw error;
    const cause = new Error(
      'the node that answered runs an older release, which lacks this filter',
    );
    const wording = { text: cause.message, hint: 'Finish the upgrade, or omit the filter.' };
    throw new EntityError(kind, 'not_served', 'no', { cause, wording });
  }
}
