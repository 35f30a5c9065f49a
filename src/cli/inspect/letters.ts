/** The dead letters that stores keep: `ls dead-letters`, `resend` and `discard`. */

import type { EntityDeadLetter } from '../../durable/query/dead-letter-queries.ts';
import { fieldsOf } from '../../fields.ts';
import { DURABLE } from '../../limits/durable.ts';
import { InventoryReader } from '../../operations/inventory/reader.ts';
import { elapsedText } from '../../support/durations.ts';
import { counted } from '../../support/plurals.ts';
import { systemClock } from '../../system/clock.ts';
import type { Call, Command } from '../call/call.ts';
import { confirm } from '../call/confirm.ts';
import { hidingOf } from '../call/entity-secrets.ts';
import { type Hide, hiding } from '../call/secrets.ts';
import { entitiesOf, entityIn } from '../call/targets.ts';
import { MAX_SELECTED, servedKinds } from '../selection/selection.ts';
import { NoEffectError, UsageError } from '../terminal/failures.ts';
import { oneLine } from '../terminal/printer.ts';
import { ProgressLine } from '../terminal/progress.ts';

/** Gives access to the dead letters of `text`, which names either a kind or one entity. */
async function lettersOf({ guest, options }: Call, text: string) {
  const { kind, key } = text.includes('/') ? entityIn(text) : { kind: text, key: undefined };
  const calls = await entitiesOf(guest, kind);
  async function* pages(): AsyncGenerator<readonly EntityDeadLetter[]> {
    for (let after: string | undefined; ;) {
      const page = await calls.deadLetters({ key, after, limit: DURABLE.maxLetters }, options);
      if (page.length > 0) yield page;
      if (page.length < DURABLE.maxLetters) return;
      after = page.at(-1)?.id;
    }
  }
  return { kind, calls, pages };
}

/** Lists the dead letters kind by kind, newest first. */
export async function letters(call: Call): Promise<void> {
  const { printer } = call;
  const hide = await hiding(call);
  const reader = new InventoryReader(call.guest);
  const all = () => servedKinds({ ...call, reader }, 'entity');
  for (const text of call.kind ? [call.kind] : (await all()).map(({ kind }) => kind)) {
    const { kind, pages } = await lettersOf(call, text);
    for await (const page of pages()) {
      print(call, kind, await redacted(call, kind, page, hide));
      if (printer.unread?.aborted) return;
    }
  }
  // Prints the column headings if no row has been printed.
  print(call, '', []);
}

/**
 * Redacts the errors of dead letters. An error that a machine has thrown may quote secrets from its
 * context, so the entity is read to find them.
 */
async function redacted(call: Call, kind: string, page: readonly EntityDeadLetter[], hide: Hide) {
  const keys = new Set(page.filter(({ reason }) => reason === 'threw').map(({ key }) => key));
  const read = async (key: string) => [key, await hidingOf(call, hide, `${kind}/${key}`)] as const;
  const own = new Map(await Promise.all([...keys].map(read)));
  return page.map((letter) => {
    const text = (letter.reason === 'threw' && own.get(letter.key)) || hide.text;
    return { ...letter, error: text(letter.error) };
  });
}

function print({ printer }: Call, kind: string, page: readonly EntityDeadLetter[]) {
  const now = systemClock.wallNow();
  const rows = page.map(({ key, ...letter }) => ({ entity: `${kind}/${key}`, ...letter }));
  printer.list(
    rows,
    {
      entity: ({ entity }) => entity,
      id: ({ id }) => id,
      age: ({ at }) => elapsedText(now - at.getTime()),
      reason: ({ reason }) => reason,
      event: ({ event }) => oneLine(event),
      error: ({ error }) => error,
    },
    ['entity', 'id'],
  );
}

export const resend = commandOf('resend', 'sent again');
export const discard = commandOf('discard', 'discarded');

function commandOf(name: 'resend' | 'discard', participle: string): Command {
  return {
    takes: ['KIND|ENTITY', 'ID'],
    optional: 1,
    run: async (call) => {
      const { target, second: only, options, printer, flags } = call;
      const { calls, pages } = await lettersOf(call, target);
      // The dead letters are selected by id, so that those which arrive while the user is asked for
      // confirmation are not affected.
      const ids: string[] = [];
      let [finished, questions] = [0, 0];
      for await (const page of pages()) {
        const named = page.filter(({ id }) => only === '' || id === only);
        ids.push(...named.map(({ id }) => id));
        finished += named.filter(({ reason }) => reason === 'finished').length;
        questions += named.filter(({ event }) => fieldsOf(event).replyTo !== undefined).length;
        if (ids.length > MAX_SELECTED) {
          throw new UsageError(
            `${target} has too many dead letters`,
            `Call ${name}({ all: true }) from your own code.`,
          );
        }
      }
      if (ids.length === 0) {
        const message = `${target} has no dead letter${only && ` ${only}`}`;
        return call.warn(
          new NoEffectError(message, 'Run `chartmesh ls dead-letters` to list them.'),
        );
      }
      const all = counted(ids.length, 'dead letter');
      const notified = `${counted(questions, 'dead letter')} had a replyTo: the calling entity was notified of the refusal, and may have asked again or undone its part`;
      const plan = [`${all} of ${target} will be ${participle}`];
      if (name === 'resend')
        plan.push(
          'A message that is refused again becomes a dead letter again: see `ls dead-letters`.',
        );
      await confirm(call, name === 'resend' && questions > 0 ? [notified, ...plan] : plan);
      const line = new ProgressLine(call.around.stderr, flags.json);
      let done = 0;
      const text = () => `${done.toLocaleString('en')} of ${all} ${participle}`;
      ids.reverse();
      try {
        for (let at = 0; at < ids.length; at += DURABLE.maxLetters) {
          done += await calls[name]({ ids: ids.slice(at, at + DURABLE.maxLetters) }, options);
          line.show(text());
        }
      } finally {
        line.clear();
        printer.say([text()], { matched: ids.length, done });
      }
      if (name === 'resend' && finished > 0) {
        const message = `${counted(finished, 'dead letter')} had been refused by a finished entity`;
        const hint =
          'Such a message will be refused again, unless a new entity has been created with that key. Remove it with `discard`.';
        call.warn(new NoEffectError(message, hint));
      }
    },
  };
}
