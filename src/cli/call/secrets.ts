/** Hides in whole values what the nodes hide in their views. */

import { fieldsOf } from '../../fields.ts';
import { failureIn } from '../../inventory/failed-jobs.ts';
import { secretsOfActor } from '../../inventory/quoted-secrets.ts';
import { redactedSender, redactedText } from '../../inventory/redacted-text.ts';
import { hidden, type IsSecret, isSecretName, withoutQuoted } from '../../inventory/redaction.ts';
import type { Call } from './call.ts';
import { askNode } from './nodes.ts';

export interface Hide {
  /** Whether the values of a field are hidden. Null with `--reveal`. */
  readonly isSecret: IsSecret | null;
  value(value: unknown): unknown;
  /** For the text of an error. */
  text(text: string): string;
  /** The step and the error of a failed job. Undefined for the snapshot of any other entity. */
  failure(snapshot: unknown): string | undefined;
  /** For a `by`, which keeps its email address. */
  sender(by: string): string;
  /** Also hides the secret values of this snapshot, where an error quotes them. */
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

/** Changes nothing with `--reveal`. Otherwise all nodes report their `secretNames`. */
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
      // The command meets a silent node itself, if it needs that node.
      return null;
    }
  });
  const names = (await Promise.all(answers)).flatMap((each) => fieldsOf(each).secretNames ?? []);
  return hidingNames(flags, names);
}

/** Hides the default `secretNames` and these, unless `--reveal` is set. */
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
