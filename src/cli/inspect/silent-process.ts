/** Tells a process that is too busy to answer from an address at which nothing answers. */
import type { ConnectError } from '../../errors.ts';
import { readAddress } from '../../membership/address.ts';
import type { Finding } from '../../operations/diagnosis/mistakes.ts';
import { systemClock } from '../../system/clock.ts';
import { systemResolver } from '../../system/resolver.ts';
import { tcpDial } from '../../transport/tcp-dial.ts';
import { connectFinding } from './findings.ts';

const PROBE_TIMEOUT_MS = 1_000;

const SILENT_PROCESS = {
  says: 'the connection is accepted, but the process there is busy or frozen',
  remedy:
    'Check its CPU load, and whether it is paused or blocks its event loop. If a proxy has that address, check the node behind it. If another program has it, correct the port.',
};

/**
 * Like `connectFinding`, but after a timeout it tries the address again with plain TCP, because the
 * operating system accepts connections even for a frozen process. Both cases are the mistake
 * `port_shut`. `advice` replaces the remedy for an address at which nothing answers.
 */
export async function probedFinding(
  at: string,
  error: ConnectError,
  advice?: string,
): Promise<Finding> {
  const found = connectFinding(at, error);
  if (error.reason === 'timeout' && (await acceptsConnection(at)))
    return { ...found, ...SILENT_PROCESS };
  return advice && found.mistake === 'port_shut' ? { ...found, remedy: advice } : found;
}

function acceptsConnection(target: string): Promise<boolean> {
  const address = readAddress(target.slice(target.indexOf('@') + 1));
  if (typeof address === 'string') return Promise.resolve(false);
  return new Promise((resolve) => {
    const end = (isAccepted: boolean) => {
      systemClock.clearTimeout(timer);
      for (const abort of aborts) abort();
      resolve(isAccepted);
    };
    const timer = systemClock.setTimeout(() => end(false), PROBE_TIMEOUT_MS);
    const dial = (host: string) =>
      tcpDial({ host, port: address.port }, (dialled) => {
        if (!dialled.ok) return;
        dialled.link.destroy();
        end(true);
      });
    const aborts: (() => void)[] = [
      systemResolver.resolve(address.host, (found) => {
        if (found.ok) aborts.push(...found.addresses.map(dial));
      }),
    ];
  });
}
