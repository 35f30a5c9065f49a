/**
 * Decodes stored records and messages without a node. The results are cached, because many runs
 * share the same byte arrays.
 */
import { RecordForm } from '../../../durable/executor/record-form.ts';
import { unwrapped } from '../../../durable/record/child-message.ts';
import type { EntityRecord } from '../../../durable/record/entity-record.ts';
import { EnvelopeCodec } from '../../../durable/record/envelope.ts';
import { readMessage } from '../../../durable/record/message.ts';
import { InertReferences } from '../../../durable/versions/inert-references.ts';
import { fieldsOf } from '../../../fields.ts';
import { INIT_EVENT } from '../../../xstate/logic.ts';
import { keyOf } from './keys.ts';

const envelopes = new EnvelopeCodec();
const form = new RecordForm(new InertReferences().codec);

/** Computes the result for each object once. The results are shared, so they must not change. */
function cached<TKey extends object, TValue>(compute: (key: TKey) => TValue) {
  const results = new WeakMap<TKey, TValue>();
  return (key: TKey): TValue => {
    const result = results.get(key) ?? compute(key);
    results.set(key, result);
    return result;
  };
}

export const envelopeOf = cached((body: Uint8Array) => envelopes.read(body));

export const recordOf = cached(
  (body: Uint8Array): EntityRecord => form.read(envelopeOf(body).record),
);

const stateBytesOf = cached((body: Uint8Array) =>
  form.outside.write(form.state(recordOf(body).root), UNLIMITED),
);
const UNLIMITED = { maxBytes: Number.MAX_SAFE_INTEGER, maxValues: Number.MAX_SAFE_INTEGER };

/** A new copy of a record's state, as `snapshot()` shows it. */
export function stateOf(body: Uint8Array): object {
  return fieldsOf(form.outside.read(stateBytesOf(body)));
}

interface Content {
  /** What a trace calls the message: the type of its event, or `the reply`. */
  readonly name: string;
  /** A string for comparing messages, which is equal for messages that have the same effect. */
  readonly key: string;
  /** The entity that sent the event, or the option `by` of a `post`. */
  readonly from: string | null;
  /** Whether a refusal is reported to the sender. */
  readonly isRequest: boolean;
}

export const contentOf = cached((body: Uint8Array): Content => {
  const message = readMessage(body);
  if (message.type === 'answer') {
    const key = keyOf([message.id, message.answer]);
    return { name: 'the reply', key, from: null, isRequest: false };
  }
  const event = form.readEvent(message.event);
  const { type } = fieldsOf(unwrapped(event));
  const name = type === INIT_EVENT ? 'the creation' : String(type);
  return {
    name,
    key: keyOf([event, message.back?.id]),
    from: message.from,
    isRequest: message.back !== null,
  };
});
