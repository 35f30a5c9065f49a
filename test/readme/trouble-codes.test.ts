/** The table of the codes of `entity.troubled` equals the errors that the source reports. */
import { readdirSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { describe } from '../../src/api/reports/log.ts';
import { NoPlaceError } from '../../src/errors/durable.ts';
import { FeedError } from '../../src/errors/feeds.ts';
import { StepError } from '../../src/errors/steps.ts';
import { troubleCodeOf } from '../../src/inspect/trouble-code.ts';
import { backticked, section, tableRows } from './markdown.ts';

const root = fileURLToPath(new URL('../..', import.meta.url));

function sourceOf(folder: string): string {
  const files = readdirSync(root + folder, { recursive: true, encoding: 'utf8' });
  const sources = files.filter((name) => name.endsWith('.ts'));
  return sources.map((name) => readFileSync(`${root}${folder}/${name}`, 'utf8')).join('\n');
}

/** An error that is made in the call that reports it: its class, and its arguments. */
const REPORTED = /\b(?:warn|troubled|entityTroubled)\([^;]*?new (\w+Error)\(([^;]*)/g;
/** These classes are made in one place, and reported in another. */
const PASSED_ON = [
  'EventLoopBlockedError',
  'IndexValueError',
  'ScheduleChangedError',
  'StoreError',
];
/** All reasons of these classes share a row. */
const GROUPED = ['FeedError', 'StoreError'];

function codesInSource(): readonly string[] {
  const classes = sourceOf('src/errors').split('export class ');
  const reported = [...sourceOf('src/durable').matchAll(REPORTED)].map((match) => match.slice(1));
  return [...reported, ...PASSED_ON.map((name) => [name])].flatMap(([name = '', args = '']) => {
    const body = classes.find((each) => each.startsWith(`${name} `)) ?? '';
    const code = /readonly code = '(\w+)'/.exec(body)?.[1] ?? `no code in ${name}`;
    if (GROUPED.includes(name)) return `${code}_*`;
    if (!body.startsWith(`${name} extends ReasonError`)) return code;
    const reasons = [...args.matchAll(/'(\w+)'/g)].map(([, reason = '']) => reason.toUpperCase());
    return reasons.length > 0 ? reasons.map((reason) => `${code}_${reason}`) : `${code}_*`;
  });
}

test('docs/observability.md has every code of `entity.troubled`, and no other', () => {
  const page = readFileSync(`${root}docs/observability.md`, 'utf8');
  const rows = tableRows(section(page, 'Codes of `entity.troubled`'));
  const codes = new Set([...codesInSource(), 'UNEXPECTED']);
  expect(rows.flatMap(([cell = '']) => backticked(cell)).sort()).toEqual([...codes].sort());
});

test.each([
  [new NoPlaceError(5), 'NO_PLACE', 'raise maxAwake'],
  [new StepError('k', 1, 'unsettled'), 'STEP_FAILED_UNSETTLED', 'Pass `signal` on'],
  [new FeedError('orders/mail', 'late_query'), 'FEED_FAILED_LATE_QUERY', 'Await each tx.query()'],
  [Object.assign(new Error('foreign'), { code: 'EPIPE' }), 'UNEXPECTED', 'please report it'],
  [undefined, 'UNEXPECTED', 'please report it'],
])('%s has the code %s, and a remedy', (error, code, remedy) => {
  expect(troubleCodeOf(error)).toBe(code);
  expect(describe({ type: 'entity.troubled', code, entity: 'orders/a', error })).toContain(remedy);
});
