import { posix } from 'node:path';
import { partOf } from './layers.ts';
import { bareCode, lineOf } from './source-text.ts';

/** The formatter wraps code at this width, but it does not wrap comments. */
const MAX_COLUMNS = 100;

interface Habit {
  readonly pattern: RegExp;
  readonly advice: string;
  /** The parts of the tree that may use the pattern. */
  readonly allowedIn?: readonly string[];
  /** The files that may use the pattern. */
  readonly allowedFiles?: readonly string[];
  /** The only parts of the tree that may not use the pattern. */
  readonly forbiddenIn?: readonly string[];
}

const CLOCK = 'take it from the Clock that is passed in (ports.ts), so that a virtual clock works';
const ADAPTERS = ['system', 'transport'];
/** These files give browser code the real clock and randomness, as `system/` does for a node. */
const BROWSER_ADAPTERS = ['src/client/platform.ts', 'src/console/browser/parts/platform.ts'];

const OUTPUT = 'src/system/output.ts';
const REDACT =
  'use system/output.ts, describe an error with redaction/error-redactor.ts, and add a row to test/redaction/outputs.integration.test.ts';

const HABITS: readonly Habit[] = [
  ...[
    /\bDate\.now\b/g,
    /\bnew Date\(\s*\)/g,
    /\bperformance\.now\b/g,
    /\bprocess\.(?:nextTick|hrtime)\b/g,
    /(?<![.\w$])(?:setInterval|setImmediate|queueMicrotask)\b/g,
    /\bglobalThis\.(?:set|clear)(?:Timeout|Interval|Immediate)\b/g,
  ].map((pattern) => ({ pattern, advice: CLOCK, allowedIn: ADAPTERS })),
  {
    pattern: /\bMath\.random\b|\brandom(?:Bytes|UUID|Int|Fill|FillSync)\b|\bgetRandomValues\b/g,
    advice: 'take it from the Random that is passed in (ports.ts), so that a run can be repeated',
    allowedIn: ADAPTERS,
  },
  {
    pattern: /\bconsole\./g,
    advice: 'report an event or use the Logger that is passed in: a library does not print',
  },
  {
    pattern: /\b\w*[lL]ogger[?!]?(?:\.(?:debug|info|warn|error)\s*(?:\?\.)?\(|\.?\[\w)/g,
    advice: REDACT,
    allowedFiles: [OUTPUT],
  },
  {
    pattern: /\b(?:emitWarning|recordException)\b/g,
    advice: REDACT,
    // Browsers bundle the second file, whose warning describes no error.
    allowedFiles: [OUTPUT, 'src/durable/machine/cron-zone.ts'],
  },
  {
    pattern: /\bprocess\??\.std(?:err|out)\b|\bstd(?:err|out)\b[^{}]*\} = process\b/g,
    advice: REDACT,
    allowedFiles: [OUTPUT, 'src/cli/main.ts'],
  },
  {
    pattern: /\bprintToStderr\b/g,
    advice: REDACT,
    allowedFiles: [
      ...[OUTPUT, 'src/system/signals.ts'],
      ...['src/api/config/cluster-ports.ts', 'src/console/log.ts'],
    ],
  },
  {
    pattern: /(?<!const )\bparts: (?:Omit<)?(?:Base|View|Handshake|Dial|Node)Parts\b/g,
    advice: 'pick the parts that the class uses, so that its type shows what it depends on',
  },
  {
    pattern:
      /\b(?:serviceOf|ClusterEntities|(?:Entity)?[Rr]outer|[Ll]iveKind\w*)\b|\bactors\??\.entities\b/g,
    advice: 'a command calls the public API: use the object that `entities()` returns',
    forbiddenIn: ['cli', 'console', 'operations'],
  },
  {
    pattern: /\bsumPrecise\b/g,
    advice: 'Node.js 26 lacks this function, although the library es2026 of TypeScript declares it',
  },
  { pattern: /\bexport\s+default\b/g, advice: 'export it by name' },
  { pattern: /(?<![.\w$])enum\s+[\w$]+\s*\{/g, advice: 'use a union of string literals' },
  {
    pattern: /(?<![.\w$])any\b(?!\s*[(:])/g,
    advice: 'name the type, or take `unknown` and narrow it',
  },
  {
    pattern: /\bas\s+unknown\s+as\b/g,
    advice: 'narrow with a check, or fix the type at its source',
  },
];

export interface Finding {
  readonly line: number;
  readonly text: string;
}

/** Finds the forbidden patterns and the overlong comment lines in one file. */
export function habitProblems(path: string, text: string): readonly Finding[] {
  const bare = bareCode(text);
  const part = BROWSER_ADAPTERS.includes(path) ? 'system' : partOf(path);
  const found: Finding[] = [];
  const add = (index: number, what: string, advice: string) =>
    found.push({ line: lineOf(text, index), text: `\`${what}\`: ${advice}` });

  for (const { pattern, advice, allowedIn, allowedFiles, forbiddenIn = [part] } of HABITS) {
    if (allowedFiles?.includes(path)) continue;
    if (allowedIn?.includes(part) || !forbiddenIn.includes(part)) continue;
    for (const match of bare.matchAll(pattern)) add(match.index, match[0].trim(), advice);
  }
  if (!ADAPTERS.includes(part)) {
    for (const index of bareTimeouts(bare)) add(index, 'setTimeout(', CLOCK);
  }
  for (const match of text.matchAll(/^ *(?:\/\/|\/?\*).*$/gm)) {
    const [line] = match;
    if (line.length > MAX_COLUMNS) {
      add(match.index, line.trim().slice(0, 20), `wrap the comment at ${MAX_COLUMNS} columns`);
    }
  }
  return found;
}

/**
 * Finds the calls of the global `setTimeout`. The declaration of a method with that name
 * (`setTimeout(fire, delayMs): Timer`) does not count.
 */
function bareTimeouts(bare: string): readonly number[] {
  const calls = bare.matchAll(/(?<![.\w$])setTimeout\s*\(/g);
  return Array.from(calls, (match) => ({
    index: match.index,
    after: match.index + match[0].length,
  }))
    .filter(({ after }) => !/^\s*[:{]/.test(bare.slice(closingParenthesis(bare, after))))
    .map(({ index }) => index);
}

function closingParenthesis(bare: string, from: number): number {
  let depth = 1;
  let at = from;
  for (; at < bare.length && depth > 0; at += 1) {
    if (bare[at] === '(') depth += 1;
    if (bare[at] === ')') depth -= 1;
  }
  return at;
}

/** What is wrong with the file's name, or null. */
export function nameProblem(path: string): string | null {
  const name = posix.basename(path);
  if (['types.ts', 'utils.ts', 'helpers.ts'].includes(name)) {
    return `${name} says nothing: put each type and function with the module that owns the value`;
  }
  return null;
}
