/** The parts of request bodies that actions on one entity and on many share. */
import * as v from 'valibot';
import { isPlain } from '../../fields.ts';
import { WEB } from '../../limits/web.ts';

/** Unlike `v.record`, it passes all fields on, whatever their names are. */
export const Fields = v.custom<Readonly<Record<string, unknown>>>(isPlain);

export const SentEvent = v.custom<{ readonly type: string }>(
  (value) => isPlain(value) && typeof value.type === 'string',
);

export const RetryBody = v.object({
  resetAttempts: v.optional(v.boolean(), false),
  failed: v.optional(v.boolean()),
  outputs: v.optional(v.picklist(['use', 'discard'])),
});

export const ForgetBody = v.object({ purge: v.optional(v.boolean(), false) });

export const SendBody = v.object({
  event: SentEvent,
  // The prefix keeps a console user from using up an idempotency key of the application, such as a
  // payment's.
  once: v.pipe(
    v.string(),
    v.maxLength(WEB.maxOnceLength),
    v.transform((once) => `console:${once}`),
  ),
});
