/** Finds the stored states that a search for active entities can skip. */
import { EntityError } from '../../errors/durable.ts';
import type { StoreSession } from '../store/entity-store.ts';
import type { FinalState } from '../store/search.ts';
import type { Signature, Signatures } from './signatures.ts';
import { hasState, positionOf, type StateSource, traceFault } from './stored-states.ts';

/**
 * Returns the stored state names in which no active entity can be: those that are final in every
 * machine version that still has unfinished records, and `forgotten`, which marks the rows of
 * deleted entities.
 *
 * @throws StoreError
 */
export async function inactiveStates(
  kind: StateSource,
  store: Pick<StoreSession, 'finalStates'>,
  signatures: Signatures,
): Promise<readonly string[]> {
  const finals = (await store.finalStates(kind.name)).filter(({ isMixed }) => !isMixed);
  // Without the machine, only the records show which states are final.
  if (kind.machine === null) return finals.map(({ state }) => state);
  const isFinalIn = ({ state, versions }: FinalState, version: number) => {
    // If a migration is a function, the state's name cannot be translated. The state then counts as
    // final in that version only if a finished record of that version is in it.
    if (traceFault(kind, version) !== null) return versions.includes(version);
    const { isFinal, value } = positionOf(kind, state, version);
    return isFinal || value === null;
  };
  const judge = ({ version, isFinished }: Signature) =>
    isFinished || version === kind.version || finals.every((each) => isFinalIn(each, version))
      ? null
      : 'may be active in a final state';
  let stored = await signatures.listed();
  if (stored.some((signature) => judge(signature) !== null)) {
    // The stored list of versions may be out of date, so scan the records to check whether the
    // version still has unfinished ones.
    stored = await signatures.all(judge).catch((error: unknown) => {
      if (error instanceof EntityError && error.reason === 'outdated') return stored;
      throw error;
    });
  }
  const versions = [
    kind.version,
    ...stored.flatMap((each) => (each.isFinished ? [] : each.version)),
  ];
  const skipped = finals.filter((each) => versions.every((version) => isFinalIn(each, version)));
  return [
    ...skipped.map(({ state }) => state),
    ...(hasState(kind, 'forgotten') ? [] : ['forgotten']),
  ];
}
