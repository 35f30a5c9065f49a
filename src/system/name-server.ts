import { Resolver } from 'node:dns';
import { readFile } from 'node:fs';

const ASKING = { timeout: 2_000, tries: 2 };

/**
 * Queries the name server for a host, with the system's search domains, only to see whether it
 * responds. An error counts as a response. It uses no lookup thread, and calls `done`
 * asynchronously.
 */
export function isAnswered(host: string, done: (isAnswered: boolean) => void): void {
  readLines('/etc/hosts', (hosts) => {
    if (host === 'localhost' || hosts.some(([, ...names]) => names.includes(host))) {
      return done(true);
    }
    readLines('/etc/resolv.conf', (settings) => {
      const domains = settings.findLast(([key]) => key === 'search' || key === 'domain') ?? [];
      const isFull = host.endsWith('.');
      const names = isFull ? [host] : [host, ...domains.slice(1).map((end) => `${host}.${end}`)];
      askAll(names, done);
    });
  });
}

/** True at the first address, or when the server has answered for every name. */
function askAll(names: readonly string[], done: (isAnswered: boolean) => void): void {
  const resolver = new Resolver(ASKING);
  let open = names.length;
  let isOver = false;
  let isSilent = false;
  const finish = (isAnswered: boolean) => {
    if (isOver) return;
    isOver = true;
    done(isAnswered);
    resolver.cancel();
  };
  for (const name of names) {
    resolver.resolve4(name, (error) => {
      open -= 1;
      if (error?.code === 'ETIMEOUT') isSilent = true;
      if (error === null) finish(true);
      else if (open === 0) finish(!isSilent);
    });
  }
}

/** Reads the words of each line, without comments. A missing file counts as empty. */
function readLines(path: string, done: (lines: string[][]) => void): void {
  readFile(path, 'utf8', (_, text = '') => {
    done(text.split('\n').map((line) => line.replace(/#.*/, '').trim().split(/\s+/)));
  });
}
