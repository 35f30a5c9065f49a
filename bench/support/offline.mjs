// Network namespaces that have nothing but loopback.
import { execFileSync, spawnSync } from 'node:child_process';

/** In a user namespace, root could not open the socket of PostgreSQL, which another user owns. */
const FLAGS = process.getuid?.() === 0 ? '-n' : '-rn';

/** Runs the command that follows it in a new namespace. */
export const OFFLINE = ['unshare', FLAGS, 'sh', '-c', 'ip link set lo up && exec "$@"', 'sh'];

export function canGoOffline() {
  const [command, ...args] = OFFLINE;
  return spawnSync(command, [...args, 'true']).status === 0;
}

/** Whether loopback is the only network interface of this process that is up. */
export function isOffline() {
  const links = JSON.parse(execFileSync('ip', ['-json', 'link', 'show'], { encoding: 'utf8' }));
  return links.every(({ ifname, flags }) => ifname === 'lo' || !flags.includes('UP'));
}
