/** `chartmesh console`: serves the console on this machine, until the program is stopped. */

import { ConsoleServer } from '../../console/handler.ts';
import { RIGHTS } from '../../console/protocol/views.ts';
import { systemRandom } from '../../system/random.ts';
import type { Command } from '../call/call.ts';
import { operatorOf } from '../call/targets.ts';
import { openBrowser } from './open-browser.ts';
import { servePage } from './serve.ts';

export const page: Command = {
  takes: [],
  own: ['console'],
  run: async (call) => {
    const { guest, cluster, printer, env } = call;
    const { host, port, isOpened, mayManage } = call.page;
    const user = { id: operatorOf(call), may: mayManage ? RIGHTS : [] };
    const options = { basePath: '/', title: cluster, user: () => user };
    const server = new ConsoleServer(guest, options, { showsCommands: true });
    const { address, oneTimeAddress } = await servePage({
      handler: (request) => server.handle(request, undefined),
      isReadOnly: !mayManage,
      random: systemRandom,
      host,
      port,
    });
    printer.say([`The page of the cluster: ${address}`], { address });
    if (isOpened) openBrowser(oneTimeAddress, process.platform, env);
    await new Promise(() => {});
  },
};
