/**
 * Redacts secrets in the values that a command receives unredacted, by the same rules that the
 * nodes apply to their own reports.
 */

import { fieldsOf } from '../../fields.ts';
import { failureIn } from '../../inventory/failed-jobs.ts';
import { secretsOfActor } from '../../redaction/quoted-secrets.ts';
import { redactedSender, redactedText } from '../../redaction/redacted-text.ts';
import { hidden, type IsSecret, isSecretName, withoutQuoted } from '../../redaction/redaction.ts';
import type { Call } from './call.ts';
import { askNode } from './nodes.ts';

export interface Hide {
  /** Whether the values of a field are hidden. Null with `--reveal`. */
  readonly isSecret: IsSecret | null;
  value(value: unknown): unknown;
  /** Redacts the text of an error. */
  text(text: string): string;
  /** The step and the error of a failed job. Undefined for the snapshot of any other entity. */
  failure(snapshot: unknown): string | undefined;
  /**
   * Redacts the sender of an event (its `by`). Unlike `text`, it leaves an email address visible.
   */
  sender(by: string): string;
  /**
   * Returns a `Hide` that also redacts the secret values of this snapshot wherever an error quotes
   * them.
   */
  about(snapshot: unknown): Hide;
}

const REVEALING: Hide = {
  isSecret: null,
  value: (value) => value,
  text: (text) => text,
  failure: (snapshot) => failureIn(snapshot, null),
  sender: (by) => by,
  about: () => REVEALING,
};

/**
 * Asks all nodes for their `secretNames`, and returns a `Hide` for those names. With `--reveal`,
 * the result hides nothing.
 */
export async function hiding({
  guest,
  options,
  flags,
}: Pick<Call, 'guest' | 'options' | 'flags'>): Promise<Hide> {
  if (flags.reveal) return hidingNames(flags, []);
  const answers = guest.getNodeIds().map(async (id) => {
    try {
      if (!guest.isNodeConnected(id)) await guest.connect(id, options);
      return await askNode(guest, id, ['diagnose'], options);
    } catch {
      // If the command needs this node, its own request will fail and report that the node does not
      // answer.
      return null;
    }
  });
  const names = (await Promise.all(answers)).flatMap((each) => fieldsOf(each).secretNames ?? []);
  return hidingNames(flags, names);
}

/**
 * Hides the fields with the default `secretNames` or with one of `names`, unless `--reveal` is set.
 */
export function hidingNames(flags: Call['flags'], names: readonly unknown[]): Hide {
  if (flags.reveal) return REVEALING;
  const isSecret = (name: string) => isSecretName(name) || names.includes(name);
  const quoting = (secrets: readonly string[]): Hide => ({
    isSecret,
    value: (value) => hidden(value, isSecret, secrets),
    text: (text) => redactedText(withoutQuoted(text, secrets), isSecret),
    failure: (snapshot) => failureIn(snapshot, isSecret),
    sender: (by) => redactedSender(by, isSecret),
    about: (snapshot) => quoting(secretsOfActor(snapshot, isSecret)),
  });
  return quoting([]);
}
