/** `chartmesh page`: shows the cluster in a browser, until the program is stopped. */

import { systemClock } from '../system/clock.ts';
import { systemRandom } from '../system/random.ts';
import type { Command } from './call.ts';
import { InventoryReader } from './inventory/reader.ts';
import { openBrowser } from './page/open-browser.ts';
import { servePage } from './page/serve.ts';
import type { Source } from './page/source.ts';

/** The build copies the folder to the same place beside the program. */
const FILES = new URL('./page/browser/', import.meta.url);

/** A frozen node must not hold up what the others report. */
const QUICKLY = { timeoutMs: 1_500 };

function quick(reader: InventoryReader): Source {
  return {
    counts: () => reader.counts(QUICKLY),
    chart: (total) => reader.chart(total, QUICKLY),
    list: (query) => reader.list(query, QUICKLY),
    show: (instance) => reader.show(instance, QUICKLY),
    find: (key, where) => reader.find(key, { ...where, ...QUICKLY }),
    where: (machine, field, typed) => reader.where(machine, field, typed, QUICKLY),
    news: () => reader.news(QUICKLY),
  };
}

export const page: Command = {
  takes: [],
  own: ['page'],
  run: async ({ guest, page: { host, port, isOpened }, cluster, printer, env }) => {
    const source = quick(new InventoryReader(guest));
    const ports = { source, clock: systemClock, random: systemRandom };
    const { address } = await servePage({ ...ports, cluster, host, port, files: FILES });
    printer.say([`The page of the cluster: ${address}`], { address });
    if (isOpened) openBrowser(address, process.platform, env);
    await new Promise(() => {});
  },
};
