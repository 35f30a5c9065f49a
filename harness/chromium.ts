/** Starts the Chromium that is on the `PATH`, without a window and without traffic of its own. */
import { accessSync, constants } from 'node:fs';
import { type Browser, chromium } from 'playwright-core';

const PROGRAMS = ['chromium', 'chromium-browser', 'google-chrome'];

/** Without these flags, Chromium checks for updates and contacts its vendor's hosts. */
const QUIET = [
  ...['--disable-gpu', '--disable-quic', '--no-first-run', '--disable-background-networking'],
  ...['--disable-component-update', '--disable-sync'],
  // The loopback guard of the tests covers only Node.js, so Chromium needs its own rule against
  // other hosts. It applies to IP addresses, too.
  '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE localhost, EXCLUDE 127.0.0.1',
];

function canRun(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}

export const executablePath = (process.env.PATH ?? '')
  .split(':')
  .flatMap((folder) => PROGRAMS.map((name) => `${folder}/${name}`))
  .find(canRun);

export function openBrowser(): Promise<Browser> {
  return chromium.launch({
    ...(executablePath === undefined ? {} : { executablePath }),
    args: QUIET,
    // Chromium does not start with its sandbox as root.
    chromiumSandbox: process.getuid?.() !== 0,
  });
}
