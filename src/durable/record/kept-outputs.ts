/**
 * When an entity halts, it keeps its last good record, which may show a step as running although it
 * has succeeded. The envelope holds the outputs of such steps until the resumed machine has
 * processed them.
 */

/** One attempt of a step. */
export interface StepCall {
  /** The actor ids from the root to the step, joined by `/`. */
  readonly path: string;
  /** The step's name in `setup({ actors })`. */
  readonly name: string;
  readonly key: string;
  readonly attempt: number;
}

export interface KeptOutput extends StepCall {
  /** The version of the machine that made the call. Another version may expect another shape. */
  readonly version: number;
  /** When the attempt ended, in milliseconds since 1970. */
  readonly at: number;
  readonly output: Uint8Array;
}

/**
 * The `version` of a marker, which stands for an output that could not be kept. No machine has this
 * version, so a marker is never passed to a step, and a plain `retry` is refused. Its `name` is
 * empty, so that it matches no step on a node that does not know markers.
 */
const LOST = -1;

/** The marker for a call that has succeeded. `nothing` is the encoding of `undefined`. */
export function lostOutput(call: StepCall, at: number, nothing: Uint8Array): KeptOutput {
  return { ...call, name: '', version: LOST, at, output: nothing };
}

export function isLost({ version }: Pick<KeptOutput, 'version'>): boolean {
  return version === LOST;
}

/** The outputs without the markers. Undefined if none is left. */
export function usableOutputs(
  outputs: readonly KeptOutput[] = [],
): readonly KeptOutput[] | undefined {
  const usable = outputs.filter((kept) => !isLost(kept));
  return usable.length > 0 ? usable : undefined;
}

export function isSameCall(one: StepCall, other: StepCall): boolean {
  return (
    one.key === other.key &&
    one.attempt === other.attempt &&
    one.path === other.path &&
    one.name === other.name
  );
}

/** The values of the option `outputs` of `retry`. */
export type OutputChoice = 'use' | 'discard';

export function isOutputChoice(value: unknown): value is OutputChoice {
  return value === 'use' || value === 'discard';
}
