/** The part of a node id before the `@`. */
import { FIXED } from '../limits.ts';

/** Why a string is not a valid node name, or null. */
export function nodeNameProblem(name: string): string | null {
  if (name === '') return 'name is empty';
  if (name.length > FIXED.maxNodeNameLength) {
    return `name must have at most ${FIXED.maxNodeNameLength} characters`;
  }
  if (name.includes('@')) return 'name must not contain "@": the host belongs in the option `host`';
  if (!/^[A-Za-z]/.test(name)) return 'name must start with a letter';
  return /^[A-Za-z0-9_-]+$/.test(name)
    ? null
    : 'name must consist of letters, digits, underscores and hyphens';
}

/**
 * Suggests a valid name that resembles `text`, or null if that has no letters or digits. The host
 * names of containers often begin with a digit, and full host names contain dots.
 */
export function similarNodeName(text: string): string | null {
  const plain = text.replace(/[^A-Za-z0-9_-]+/g, '-').replace(/^[-_]+|[-_]+$/g, '');
  const name = /^[A-Za-z]/.test(plain) ? plain : `node-${plain}`;
  return plain === '' ? null : name.slice(0, FIXED.maxNodeNameLength);
}

/**
 * Digits of the uid that are appended to a guest's name, since many guests of one name may share a
 * host.
 */
const UID_DIGITS = 8;

/** The name in the id of a guest, from its configured name and its uid. */
export function guestName(name: string, uid: string): string {
  const room = FIXED.maxNodeNameLength - UID_DIGITS - 1;
  return `${name.slice(0, room)}-${uid.slice(0, UID_DIGITS)}`;
}

/** A placeholder, since a guest has no port and an id needs one. */
export const GUEST_PORT = 1;

/** Whether the id looks like that of a guest. */
export function isGuestId(id: string): boolean {
  return /-[0-9a-f]{8}@.*:1$/.test(id);
}

/**
 * The name that a node's certificate must contain. For a guest it is the name without the random
 * suffix, so that all guests with the same configured name can share one certificate.
 */
export function certifiedName(name: string, isGuest: boolean): string {
  return isGuest ? name.slice(0, -UID_DIGITS - 1) : name;
}
