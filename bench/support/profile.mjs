// Reads CPU profiles of V8, and computes the time of each function per message or event.
import { readFileSync } from 'node:fs';
import { SourceMap } from 'node:module';
import { basename } from 'node:path';
import { fileURLToPath } from 'node:url';

/**
 * Entries that are not work of the program. `dispatch` is the inspector call with which a process
 * ends its own profile.
 */
const NO_WORK = ['(program)', '(idle)', 'dispatch'];
const maps = new Map();

/**
 * @param {object} profile A profile as `--cpu-prof` writes it.
 * @param {number} count The number of messages or events in the profile.
 * @param {number} sinceUs Samples before this time do not count.
 * @returns The nanoseconds per message or event, in total and by function.
 */
export function costsIn({ nodes, samples, timeDeltas, startTime }, count, sinceUs = 0) {
  const names = new Map(nodes.map(({ id, callFrame }) => [id, nameOf(callFrame)]));
  const ns = new Map();
  let at = startTime;
  for (const [index, id] of samples.entries()) {
    at += timeDeltas[index];
    if (at < sinceUs) continue;
    const name = names.get(id);
    ns.set(name, (ns.get(name) ?? 0) + (timeDeltas[index] * 1_000) / count);
  }
  for (const name of NO_WORK) ns.delete(name);
  const functions = [...ns].sort(([, a], [, b]) => b - a);
  return { ns: functions.reduce((sum, [, own]) => sum + own, 0), functions };
}

export function showCosts({ variant, perSecond, ns, functions }) {
  const rate = Math.round(perSecond).toLocaleString('en');
  console.log(`\n${variant}: ${rate} a second under the profiler, ${Math.round(ns)} ns each here`);
  console.table(
    functions.map(([name, own]) => ({
      function: name,
      'self ns': Math.round(own),
      '%': Math.round((own / ns) * 1_000) / 10,
    })),
  );
}

/** The name of a function and of its source file. */
export function nameOf({ functionName, url, lineNumber, columnNumber }) {
  const name = functionName || '(anonymous)';
  if (url === '') return name;
  if (!url.startsWith('file:')) return `${name} ${url}`;
  const { originalSource } = sourceMap(url)?.findEntry(lineNumber, columnNumber) ?? {};
  return `${name} ${basename(originalSource ?? url)}`;
}

function sourceMap(url) {
  if (!maps.has(url)) {
    let map = null;
    try {
      map = new SourceMap(JSON.parse(readFileSync(fileURLToPath(`${url}.map`), 'utf8')));
    } catch (error) {
      if (error.code !== 'ENOENT') throw error;
    }
    maps.set(url, map);
  }
  return maps.get(url);
}
