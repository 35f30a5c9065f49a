/** Hides in whole values what the nodes hide in their views. */
import { fieldsOf } from '../fields.ts';
import { redactedText } from '../inventory/redacted-text.ts';
import { hidden, isSecretName } from '../inventory/redaction.ts';
import type { Call } from './call.ts';
import { askNode } from './nodes.ts';

export interface Hide {
  value(value: unknown): unknown;
  /** For the text of an error. */
  text(text: string): string;
}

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
  if (flags.reveal) return { value: (value) => value, text: (text) => text };
  const isSecret = (name: string) => isSecretName(name) || names.includes(name);
  return {
    value: (value) => hidden(value, isSecret),
    text: (text) => redactedText(text, isSecret),
  };
}
