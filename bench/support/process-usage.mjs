// Reads from Linux what a server has used, together with its child processes.
import { readdirSync, readFileSync } from 'node:fs';

/** Linux reports CPU time in hundredths of a second. */
const TICK_MS = 10;

/** The parent of all processes of a PostgreSQL server, such as the WAL writer and autovacuum. */
export function postmasterOf(server) {
  return Number.parseInt(readFileSync(`${server.options.host}/data/postmaster.pid`, 'utf8'), 10);
}

/** Sums utime and stime of all threads, and cutime and cstime for the children that have ended. */
export function cpuMsOf(pid) {
  return TICK_MS * sum(familyOf(pid).flatMap((member) => statOf(member).slice(11, 15)));
}

/** Sums proportional set sizes, since a sum of RSS would count shared buffers once per process. */
export function pssBytesOf(pid) {
  const kibOf = (member) => /^Pss: +(\d+)/m.exec(read(member, 'smaps_rollup'))?.[1] ?? 0;
  return 1_024 * sum(familyOf(pid).map(kibOf));
}

function familyOf(pid) {
  const all = readdirSync('/proc').map(Number).filter(Number.isInteger);
  if (!all.includes(pid)) throw new Error(`the server with the process id ${pid} has ended`);
  return all.filter((each) => each === pid || Number(statOf(each)[1]) === pid);
}

/** The fields of /proc/PID/stat after the command's name. */
function statOf(pid) {
  return read(pid, 'stat').split(') ').at(-1).split(' ');
}

/** Returns an empty string if the process has just ended. */
function read(pid, file) {
  try {
    return readFileSync(`/proc/${pid}/${file}`, 'utf8');
  } catch (error) {
    if (error.code !== 'ENOENT' && error.code !== 'ESRCH') throw error;
    return '';
  }
}

function sum(values) {
  return values.reduce((total, value) => total + Number(value), 0);
}
