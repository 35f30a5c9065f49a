/** Hides known secret values where a text quotes them, in time proportional to both together. */
import { HIDDEN } from './redacted-text.ts';
import { StringSearch } from './string-search.ts';

/** Secret values, or a function that finds them only if there is an error that may quote them. */
export type Secrets = readonly string[] | (() => readonly string[]);

type Span = readonly [start: number, end: number];

/** Shorter secrets would also match parts of other words in the text of an error. */
const MIN_QUOTED_LENGTH = 3;
/** A secret of this length does not occur by coincidence, so it is also hidden inside a word. */
const UNIQUE_LENGTH = 8;
const LETTER = /[\p{L}\p{N}]/u;
const AUTHORIZATION = /^(?:Bearer|Basic) (.+)/i;

/**
 * Matches a quotation next to an ellipsis. `JSON.parse` and the argument checks of Node.js quote
 * only such an excerpt of a long value.
 */
const EXCERPT = /(?<=["'])[^"']{8,200}(?="?\.{3})|(?<=\.{3}")[^"]{8,200}(?=")/g;
/** Bounds the search in one text, which compares each excerpt with each secret. */
const MAX_EXCERPTS = 16;
/**
 * Bounds that search over all texts, as in an error that lists one cause for each row. After this
 * many characters of secrets have been compared, every further excerpt counts as a secret.
 */
const MAX_COMPARED_LENGTH = 4_000_000;

/**
 * The search for the list that was used last, because an error may have thousands of strings. Other
 * searches are not kept, since each is twelve times as large as its secrets.
 */
let latest = new WeakMap<readonly string[], Quotations>();

/** Replaces the secrets in a text. Secrets that overlap are replaced together. */
export function withoutQuoted(text: string, given: Secrets): string {
  const secrets = typeof given === 'function' ? given() : given;
  if (secrets.length === 0) return text;
  let quotations = latest.get(secrets);
  if (!quotations) {
    quotations = new Quotations(secrets);
    latest = new WeakMap([[secrets, quotations]]);
  }
  let [result, copied] = ['', 0];
  for (const [start, end] of quotations.spansIn(text)) {
    if (start >= copied) result += text.slice(copied, start) + HIDDEN;
    copied = Math.max(copied, end);
  }
  return result + text.slice(copied);
}

class Quotations {
  readonly #secrets: readonly string[];
  readonly #unique: StringSearch;
  readonly #short: StringSearch;
  #comparedLength = 0;

  constructor(secrets: readonly string[]) {
    this.#secrets = secrets;
    // An error usually quotes the token of an `authorization` header without its scheme.
    const tokens = secrets.flatMap((secret) => AUTHORIZATION.exec(secret)?.[1] ?? []);
    // `HIDDEN` replaces itself, so that a secret such as `den` does not match inside it.
    const all = [HIDDEN, ...secrets, ...tokens].filter(({ length }) => length >= MIN_QUOTED_LENGTH);
    this.#unique = new StringSearch(all.filter(({ length }) => length >= UNIQUE_LENGTH));
    this.#short = new StringSearch(all.filter(({ length }) => length < UNIQUE_LENGTH));
  }

  /** The parts of the text that are secret, sorted by their start. They may overlap. */
  spansIn(text: string): readonly Span[] {
    const quoted = text.includes('...') ? text.match(EXCERPT) : null;
    const excerpts = (quoted ?? []).slice(0, MAX_EXCERPTS).filter(this.#isExcerpt);
    const unique = spansOf(this.#unique, text).concat(
      excerpts.length > 0 ? spansOf(new StringSearch(excerpts), text) : [],
    );
    let covered: Uint8Array | undefined;
    const isLetter = (at: number) => {
      covered ??= coverOf(unique, text.length);
      return !covered[at] && LETTER.test(text.charAt(at));
    };
    const isInWord = (at: number) => isLetter(at - 1) && isLetter(at);
    const short = spansOf(this.#short, text, (start, end) => !isInWord(start) && !isInWord(end));
    return unique.concat(short).sort(([a], [b]) => a - b);
  }

  readonly #isExcerpt = (excerpt: string): boolean =>
    this.#comparedLength > MAX_COMPARED_LENGTH ||
    this.#secrets.some((secret) => {
      this.#comparedLength += secret.length + 1;
      return secret.includes(excerpt);
    });
}

/** The accepted occurrences in the text, in order. Those that overlap are merged. */
function spansOf(
  search: StringSearch,
  text: string,
  accepts: (start: number, end: number) => boolean = () => true,
): Span[] {
  const spans: Span[] = [];
  search.find(text, (start, end) => {
    if (!accepts(start, end)) return false;
    let first = start;
    for (let last = spans.at(-1); last && last[1] > start; last = spans.at(-1)) {
      first = Math.min(first, last[0]);
      spans.pop();
    }
    spans.push([first, end]);
    return true;
  });
  return spans;
}

function coverOf(spans: readonly Span[], length: number): Uint8Array {
  const covered = new Uint8Array(length);
  for (const [start, end] of spans) covered.fill(1, start, end);
  return covered;
}
