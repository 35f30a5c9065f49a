/** Finds the habits that make a test fail only sometimes, or that hide such a failure. */
import { bareCode, lineOf } from './source-text.ts';

/** The timeout of `expect.poll` in vitest.config.ts. */
const POLL_MS = 60_000;

/** The calls whose option `timeout` belongs to Vitest, and constants with such options. */
const WITH_OPTIONS = /\.poll\(|\b(?:test|it|describe)\((?=['"`])|\bconst [A-Z_]+ = (?=\{)/g;
const PAGE_READ =
  /^await (?:textsOf\(|.*\.(?:textContent|innerText|inputValue|isVisible|getAttribute)\(|.*\.(?:locator|getBy\w+)\()/s;

export function intermittentHabits(path: string, text: string): readonly string[] {
  const code = bareCode(text);
  const found: string[] = [];
  const report = (index: number, advice: string) =>
    found.push(`${path}:${lineOf(code, index)}: ${advice}`);
  for (const { 0: start, index } of code.matchAll(WITH_OPTIONS)) {
    const options = argumentsAt(code, index + start.length).find((each) => each.startsWith('{'));
    const [, digits] = /\btimeout: ([\d_]+)\s*[,}]/.exec(options ?? '') ?? [];
    if (Number(digits?.replaceAll('_', '')) < POLL_MS) report(index, 'remove the short timeout');
    if (!start.startsWith('const') && /[{,]\s*retry\b/.test(options ?? ''))
      report(index, 'fix the cause instead of retrying');
  }
  for (const { 0: start, index } of code.matchAll(/\bvi\.wait(?:For|Until)\(/g)) {
    const [, timeout = ''] = argumentsAt(code, index + start.length);
    if (Number(timeout.replaceAll('_', '')) < POLL_MS) report(index, 'use expect.poll or until');
  }
  for (const { 0: start, index } of code.matchAll(/\bexpect\(\s*\(?(?=await )/g)) {
    const [value = ''] = argumentsAt(code, index + start.length);
    if (PAGE_READ.test(value)) report(index, 'read the page with expect.poll');
  }
  return found;
}

/** The comma-separated expressions from `start` to the end of their call or statement. */
function argumentsAt(code: string, start: number): readonly string[] {
  const found: string[] = [];
  for (let [at, from, depth] = [start, start, 0]; at < code.length; at += 1) {
    const char = code.charAt(at);
    if (depth === 0 && ',;)'.includes(char)) {
      found.push(code.slice(from, at).trim());
      if (char !== ',') break;
      from = at + 1;
    } else if ('([{'.includes(char)) depth += 1;
    else if (')]}'.includes(char)) depth -= 1;
  }
  return found;
}
