/** The lists of warnings and of trouble codes equal what the source reports. */
import { readdirSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { describe } from '../../src/api/reports/log.ts';
import { NoPlaceError } from '../../src/errors/durable.ts';
import { FeedError } from '../../src/errors/feeds.ts';
import { StepError } from '../../src/errors/steps.ts';
import { troubleCodeOf } from '../../src/inspect/trouble-code.ts';

const root = fileURLToPath(new URL('../..', import.meta.url));

function sourceOf(folder: string, except = ''): string {
  const files = readdirSync(root + folder, { recursive: true, encoding: 'utf8' });
  const sources = files.filter((name) => name.endsWith('.ts') && name !== except);
  return sources.map((name) => readFileSync(`${root}${folder}/${name}`, 'utf8')).join('\n');
}

/** An error that is made in the call that reports it: its class, and its arguments. */
const REPORTED = /\b(?:warn|troubled|entityTroubled)\([^;]*?new (\w+Error)\(([^;]*)/g;
/** These classes are made in one place, and reported in another. */
const PASSED_ON = [
  'EventLoopBlockedError',
  'IndexValueError',
  'InvalidEntityOptionError',
  'ScheduleChangedError',
  'StoreError',
  'StoreSetupError',
];
/** This reason is traced before its error is reported. */
const TRACED = ['StepError', "'interrupted'"];
/** All reasons of these classes share a row. */
const GROUPED = ['FeedError', 'StoreError'];

function codesInSource(): readonly string[] {
  const classes = sourceOf('src/errors').split('export class ');
  const reported = [...sourceOf('src/durable').matchAll(REPORTED)].map((match) => match.slice(1));
  const all = [...reported, TRACED, ...PASSED_ON.map((name) => [name])];
  return all.flatMap(([name = '', args = '']) => {
    const body = classes.find((each) => each.startsWith(`${name} `)) ?? '';
    const code = /readonly code = '(\w+)'/.exec(body)?.[1] ?? `no code in ${name}`;
    if (GROUPED.includes(name)) return `${code}_*`;
    if (!body.startsWith(`${name} extends ReasonError`)) return code;
    const reasons = [...args.matchAll(/'(\w+)'/g)].map(([, reason = '']) => reason.toUpperCase());
    return reasons.length > 0 ? reasons.map((reason) => `${code}_${reason}`) : `${code}_*`;
  });
}

/** The members of the union in this file. */
function listedIn(file: string): readonly string[] {
  const members = readFileSync(`${root}src/${file}`, 'utf8').matchAll(/^ {2}\| ['`](.+)['`]/gm);
  return [...members].map(([, code = '']) => code.replace(/\$.*/, '*')).sort();
}

test('the type TroubleCode lists exactly the codes that the source emits in `entity.troubled`', () => {
  const codes = new Set([...codesInSource(), 'UNEXPECTED']);
  expect(listedIn('inspect/trouble-code.ts')).toEqual([...codes].sort());
});

test('the type WarningCode lists exactly the warning codes that occur in the source', () => {
  const file = 'inspect/warning-codes.ts';
  const codes = sourceOf('src', file).match(/(?<=')CHARTMESH_\w+(?=')/g) ?? [];
  // This one is made from the code of an error.
  expect(listedIn(file)).toEqual([...new Set([...codes, 'CHARTMESH_SHARDS_DIFFER'])].sort());
});

test.each([
  [new NoPlaceError(5), 'NO_PLACE', 'raise maxAwake'],
  [new StepError('k', 1, 'unsettled'), 'STEP_FAILED_UNSETTLED', 'Pass `signal` on'],
  [new FeedError('orders/mail', 'late_query'), 'FEED_FAILED_LATE_QUERY', 'Await each tx.query()'],
  [Object.assign(new Error('foreign'), { code: 'EPIPE' }), 'UNEXPECTED', 'please report it'],
  [undefined, 'UNEXPECTED', 'please report it'],
])(
  'the error %s is reported in `entity.troubled` with the code %s and a remedy',
  (error, code, remedy) => {
    expect(troubleCodeOf(error)).toBe(code);
    expect(describe({ type: 'entity.troubled', code, entity: 'orders/a', error })).toContain(
      remedy,
    );
  },
);
