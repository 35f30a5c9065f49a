/** `drop-feed`: ends a feed that its kind no longer declares. */

import { preview } from '../../errors.ts';
import { InventoryReader } from '../../operations/inventory/reader.ts';
import { counted } from '../../support/plurals.ts';
import type { Command } from '../call/call.ts';
import { confirm } from '../call/confirm.ts';
import { entitiesOf } from '../call/targets.ts';
import { NoEffectError } from '../terminal/failures.ts';

export const dropFeed: Command = {
  takes: ['KIND', 'FEED'],
  run: async (call) => {
    const { guest, target: kind, second: feed, options, printer } = call;
    const handle = await entitiesOf(guest, kind);
    const { machines } = await new InventoryReader(guest).counts(options);
    const { trouble } = machines.find(({ machine }) => machine === `entity:${kind}`) ?? {};
    const waiting = trouble?.feeds.find(({ name }) => name === feed)?.waiting ?? 0;
    const lost =
      waiting > 0
        ? `at least ${counted(waiting, 'waiting transition')}`
        : 'all transitions that wait for it';
    await confirm(call, [`the feed ${preview(feed)} of ${kind} will end, and lose ${lost}`]);
    const steps = await handle.dropFeed(feed, options);
    printer.say([`the feed has ended; ${counted(steps, 'transition')} removed`], {
      kind,
      feed,
      steps,
    });
    if (steps > 0) return;
    call.warn(
      new NoEffectError(`no entry was waiting for ${preview(feed)}`, 'Check the name of the feed.'),
    );
  },
};
