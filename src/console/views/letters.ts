/** The dead letters of a kind, or of one entity. */
import type { DeadLetterPage } from '../../durable/dead-letters.ts';
import { EntityError, isEntityErrorReason } from '../../errors/durable.ts';
import type { Handle } from '../../operations/handles.ts';
import type { Letter, LettersView } from '../protocol/views.ts';
import { type Call, kindIn, PATIENTLY, senderIn } from './call.ts';
import { gapsIn } from './gaps.ts';

const LISTED = 25;

export async function deadLetters(call: Call): Promise<LettersView> {
  const kinds = call.scene.counts.machines
    .map(({ machine, trouble }) => ({ machine, count: trouble?.deadLetters ?? 0 }))
    .filter(({ machine, count }) => count > 0 || machine === call.place.machine);
  const { machine = kinds[0]?.machine, after } = call.place;
  const failures = gapsIn(call.scene);
  if (machine === undefined) return { kinds, machine: null, letters: [], next: null, failures };
  const { handle } = await kindIn({ ...call, place: { machine } });
  const letters = await lettersOf(call, handle, { after, limit: LISTED });
  return { kinds, machine, letters, next: letters[LISTED - 1]?.id ?? null, failures };
}

/** The nodes have redacted the events and the errors. */
export async function lettersOf(
  call: Call,
  handle: Handle,
  page: DeadLetterPage,
): Promise<readonly Letter[]> {
  const letters = await handle.deadLetters(page, PATIENTLY);
  return letters.map((letter) => ({
    ...letter,
    at: letter.at.getTime(),
    error: call.world.hide(explained(letter)),
    by: senderIn(call, letter.by),
  }));
}

/** A refusal without a cause is stored with its reason as its error, such as `not_found`. */
function explained({ key, reason, error }: Pick<Letter, 'key' | 'reason' | 'error'>): string {
  if (error !== reason || !isEntityErrorReason(reason)) return error;
  return new EntityError(key, reason, 'no', { subject: 'The delivery' }).message;
}
