import { spawn } from 'node:child_process';

/** Programs that open an address in the browser of the user. */
const OPENERS: Readonly<Record<string, readonly [command: string, ...args: string[]]>> = {
  darwin: ['open'],
  linux: ['xdg-open'],
  win32: ['rundll32', 'url.dll,FileProtocolHandler'],
};

/**
 * Opens the address in the user's browser. It does nothing without a display or an opener program.
 * Other users of the host can read the browser's arguments, so the address must work only once.
 */
export function openBrowser(
  address: string,
  platform: string,
  env: Readonly<Record<string, string | undefined>>,
): void {
  const [command, ...args] = OPENERS[platform] ?? [];
  if (!command || (platform === 'linux' && !env.DISPLAY && !env.WAYLAND_DISPLAY)) return;
  // The browser outlives this program, and has no use for the secret of the cluster.
  const { CHARTMESH_SECRET: _, ...others } = env;
  const child = spawn(command, [...args, address], {
    stdio: 'ignore',
    detached: true,
    env: others,
  });
  child.on('error', () => {});
  child.unref();
}
