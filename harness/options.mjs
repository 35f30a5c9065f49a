// Reads and checks the command line of every campaign and script, and writes the options to repeat
// a run. Reports an error in one line before any work.
//
// Every campaign and benchmark begins here, so this module also loads the guard for them.
import './loopback-guard.cjs';
import { parseArgs } from 'node:util';
import { npmCommand } from './npm-command.mjs';
import { recordingObstacle } from './provenance.mjs';

const MAX = 1_000_000_000;

/**
 * @template T
 * @typedef {object} Kind
 * @property {string} says The rule for the value, shown after an invalid value.
 * @property {string | undefined} fallback The default, written as on the command line.
 * @property {(text: string) => T | undefined} read Returns undefined for an invalid value.
 */

export function whole(fallback, { min = 1, max = MAX } = {}) {
  const read = (text) => within(/^\d+$/, text, min, max);
  return { says: `a whole number from ${min} to ${max}`, fallback: written(fallback), read };
}

export function number(fallback, { min = 0.01, max = MAX } = {}) {
  const read = (text) => within(/^\d+(?:\.\d+)?$/, text, min, max);
  return { says: `a number from ${min} to ${max}`, fallback: written(fallback), read };
}

/** A range such as `5..80`, or a single number. Returns the first and the last number. */
export function range(fallback, { min = 1, max = MAX } = {}) {
  const read = (text) => {
    const [, from, to = from] = /^(\d+)(?:\.\.(\d+))?$/.exec(text) ?? [];
    const [first, last] = [Number(from), Number(to)];
    return first >= min && last >= first && last <= max ? [first, last] : undefined;
  };
  return { says: `a range like 5..80, from ${min} to ${max}`, fallback, read };
}

/** A text accepted by `isGood`. */
export function text(fallback, says, isGood) {
  return { says, fallback, read: (given) => (isGood(given) ? given : undefined) };
}

export const flag = { says: null, fallback: undefined, read: () => true };

/**
 * Returns the values of all options. After an unknown or invalid option, ends the process with exit
 * code 2. With `--help`, prints the usage and ends the process.
 *
 * @param {Record<string, Kind<unknown>>} kinds
 */
export function readOptions(kinds, argv = process.argv) {
  const read = readLine(kinds, argv.slice(2));
  if (read.isHelp) {
    console.log(help(kinds, argv));
    process.exit(0);
  }
  if (read.problem !== null) refuse(`${read.problem}\n${usage(kinds, argv)}`);
  // The caller first refuses the combinations of options that it does not allow.
  if (argv.includes('--record')) process.nextTick(refuseUnknownCode);
  return read.values;
}

function refuseUnknownCode() {
  const obstacle = recordingObstacle();
  if (obstacle) refuse(obstacle);
}

/** Ends the process with the exit code of a wrong command line. */
export function refuse(problem) {
  console.error(problem);
  process.exit(2);
}

/** Allows at most one of these options. It may override an option that is part of the command. */
export function refuseTogether(...names) {
  const given = npmCommand(process.argv).given.map((word) => word.split('=')[0]);
  const [first, second] = names.filter((name) => given.includes(`--${name}`));
  if (second !== undefined) refuse(`pass either --${first} or --${second}`);
}

/** Allows `--record` only without other options, so that a part never replaces a whole record. */
export function refusePartialRecord() {
  const { own, given } = npmCommand(process.argv);
  if (process.argv.includes('--record') && given.length > 0)
    refuse(`--record replaces the whole record, so it takes no other option: ${own} --record`);
}

function readLine(kinds, args) {
  const options = Object.fromEntries(
    Object.entries(kinds).map(([name, kind]) => [
      name,
      { type: kind === flag ? 'boolean' : 'string' },
    ]),
  );
  const { tokens } = parseArgs({ args, options, strict: false, tokens: true });
  const values = Object.fromEntries(
    Object.entries(kinds).map(([name, { fallback, read }]) => [
      name,
      fallback === undefined ? undefined : read(fallback),
    ]),
  );
  for (const token of tokens) {
    if (token.kind === 'option' && token.rawName === '--help') return { isHelp: true };
    const problem = problemOf(kinds, token);
    if (problem !== null) return { isHelp: false, problem };
    if (token.kind === 'option') values[token.name] = kinds[token.name].read(token.value);
  }
  return { isHelp: false, problem: null, values };
}

function problemOf(kinds, { kind, name, rawName, value }) {
  if (kind === 'positional') return `nothing is known of the word ${JSON.stringify(value)}`;
  if (kind !== 'option') return null;
  const option = rawName.startsWith('--') && Object.hasOwn(kinds, name) ? kinds[name] : null;
  if (option === null) return `there is no option ${rawName}`;
  if (option === flag) return value === undefined ? null : `${rawName} takes no value`;
  if (value === undefined) return `${rawName} must be ${option.says}`;
  const isGood = option.read(value) !== undefined;
  return isGood ? null : `${rawName} must be ${option.says}, not ${JSON.stringify(value)}`;
}

function usage(kinds, argv) {
  const options = Object.entries(kinds).map(([name, { says, fallback = '...' }]) =>
    says === null ? `[--${name}]` : `[--${name} ${fallback}]`,
  );
  return `usage: ${npmCommand(argv).own} ${options.join(' ')}`;
}

function help(kinds, argv) {
  const lines = Object.entries(kinds)
    .filter(([, { says }]) => says !== null)
    .map(([name, { says }]) => `  --${name}: ${says}`);
  return [usage(kinds, argv), ...lines].join('\n');
}

function within(pattern, given, min, max) {
  const value = pattern.test(given) ? Number(given) : Number.NaN;
  return value >= min && value <= max ? value : undefined;
}

function written(fallback) {
  return fallback === undefined ? undefined : String(fallback);
}
