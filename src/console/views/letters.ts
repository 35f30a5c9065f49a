/** The dead letters of a kind, or of one entity. */
import type { DeadLetterPage } from '../../durable/dead-letters.ts';
import { EntityError, isEntityErrorReason } from '../../errors/durable.ts';
import type { Handle } from '../../operations/handles.ts';
import { withoutQuoted } from '../../redaction/redaction.ts';
import type { Letter, LettersView } from '../protocol/views.ts';
import { type Call, kindIn, PATIENTLY, senderIn } from './call.ts';
import { gapsIn, unlessSlow } from './gaps.ts';
import { secretsOf } from './quoted.ts';

const LISTED = 25;

type Refused = Pick<Letter, 'id' | 'key' | 'reason' | 'error'>;

export async function deadLetters(call: Call): Promise<LettersView> {
  const kinds = call.scene.counts.machines
    .map(({ machine, trouble }) => ({ machine, count: trouble?.deadLetters ?? 0 }))
    .filter(({ machine, count }) => count > 0 || machine === call.place.machine);
  const { machine = kinds[0]?.machine, after } = call.place;
  const failures = gapsIn(call.scene);
  if (machine === undefined) return { kinds, machine: null, letters: [], next: null, failures };
  const ofKind = { ...call, place: { machine } };
  const { handle } = await kindIn(ofKind);
  const letters = await unlessSlow(
    call,
    machine,
    lettersOf(ofKind, handle, { after, limit: LISTED }),
  );
  return { kinds, machine, letters, next: letters[LISTED - 1]?.id ?? null, failures };
}

/** The nodes have redacted the events and the errors. */
export async function lettersOf(
  call: Call,
  handle: Handle,
  page: DeadLetterPage,
): Promise<readonly Letter[]> {
  const letters = await handle.deadLetters(page, PATIENTLY);
  const shown = letters.map(async (letter) => ({
    ...letter,
    at: letter.at.getTime(),
    error: call.world.hide(await errorOf(call, handle, letter)),
    by: senderIn(call, letter.by),
  }));
  return Promise.all(shown);
}

/**
 * The error of a dead letter. If the machine has thrown it, it may quote secrets from the context,
 * so the entity is read to find and hide them.
 */
async function errorOf(call: Call, handle: Handle, letter: Refused): Promise<string> {
  if (letter.reason !== 'threw') return explained(letter);
  const id = `${call.place.machine} ${letter.id}`;
  const { letterErrors } = call.world;
  const error =
    letterErrors.get(id) ?? withoutQuoted(letter.error, await secretsOf(call, handle, letter.key));
  letterErrors.set(id, error);
  return error;
}

/** A refusal without a cause is stored with its reason as its error, such as `not_found`. */
function explained({ key, reason, error }: Refused): string {
  if (error !== reason || !isEntityErrorReason(reason)) return error;
  return new EntityError(key, reason, 'no', { subject: 'The delivery' }).message;
}
