/**
 * Reduces the source code of a function to the words that compilers and minifiers keep, so that two
 * builds of one function can be recognised. It only scans the code, and does not parse it. If a
 * build changes more, for example by inlining a function, the words differ and the function is
 * reported as changed.
 */

export interface SourceWords {
  /** Property names and the words in strings, sorted. Minifiers keep them. */
  readonly literals: readonly string[];
  /**
   * The names of variables, the keys of object literals and the numbers in the code, sorted. Null
   * for minified code, whose variables have been renamed.
   */
  readonly variables: readonly string[] | null;
}

const COMMENT = String.raw`\/\/.*|\/\*[^]*?\*\/`;
const STRING = String.raw`"(?:\\[^]|[^"\\\n])*"|'(?:\\[^]|[^'\\\n])*'`;
const REGEXP = String.raw`(?<=[(,=:?!&|>]\s*)\/(?:\\.|\[(?:\\.|[^\]\\\n])*\]|[^/\\\n[])+\/\w*`;
const NAME_OR_NUMBER = String.raw`\d[\w.]*|[\p{ID_Continue}$]+`;
const TOKEN = new RegExp([COMMENT, STRING, REGEXP, NAME_OR_NUMBER, '\\.{3}|\\S'].join('|'), 'gu');
/** Matches the text of a template literal, up to its end or to its next expression. */
const TEMPLATE_TEXT = /((?:\\[\s\S]|\$(?!\{)|[^`\\$])*)(`|\$\{)/y;
const ESCAPE = /\\(?:u\{([\da-f]+)\}|u([\da-f]{4})|x([\da-f]{2})|[\s\S])/gi;
const NAME = /^[\p{ID_Start}$_]/u;

/**
 * Matches the names of the objects through which tsc, esbuild, Vite and webpack read an imported
 * variable.
 */
const MODULE = /^(?:exports|[a-z_]\w*_\d|import_\w+|__vite_ssr_import_\w+|\w+__WEBPACK_\w+)$/i;
/**
 * Words to ignore, because build tools add or remove them, as in `void 0` for `undefined`, or
 * `typeof x > "u"`.
 */
const UNSTABLE = new Set(
  '0 const false function let null return true u undefined var void'.split(' '),
);
const KEYWORDS = new Set(
  `async await break case catch continue default delete do else finally for if in instanceof new of
  switch this throw try typeof while yield`.split(/\s+/),
);

/**
 * True if this package runs in a minified bundle. It is detected by whether the parameter below has
 * kept its name. In such a bundle, the variables of the application's machines have been renamed
 * too.
 */
const IS_MINIFIED_BUNDLE = !String((unminified: unknown) => unminified).includes('unminified');

export function sourceWords(source: string): SourceWords {
  const tokens = withoutNameHelpers(tokensOf(source));
  const [literals, keys, variables]: [string[], string[], string[]] = [[], [], []];
  tokens.forEach((token, at) => {
    const [before, after] = [tokens[at - 1], tokens[at + 1]];
    const isKey = after === ':' && (before === '{' || before === ',');
    if (/^["'`]/.test(token)) (isKey ? keys : literals).push(...wordsIn(token));
    else if (/^\d/.test(token)) keys.push(String(Number(token.replaceAll('_', ''))));
    else if (!NAME.test(token) || (after === '.' && isModule(tokens, at))) return;
    else if (before === '.' && !isModule(tokens, at - 2)) literals.push(token);
    else if (isKey || token in globalThis) keys.push(token);
    else if (!KEYWORDS.has(token) && !token.startsWith('_')) variables.push(token);
  });
  const names = sorted(variables);
  const hasShortNames = names.every((name) => name.length <= 2) && !/=> |\) \{/.test(source);
  if (IS_MINIFIED_BUNDLE || hasShortNames) return { literals: sorted(literals), variables: null };
  // Strip trailing digits from local names, so that `item` and `item2` compare as equal: esbuild
  // numbers a variable that shadows another. A name counts as local if it appears at least twice
  // (declared, then used).
  const unnumbered = names.map((name) =>
    variables.indexOf(name) === variables.lastIndexOf(name) ? name : name.replace(/\d+$/, ''),
  );
  return { literals: sorted(literals), variables: sorted([...keys, ...unnumbered]) };
}

/**
 * Splits code into tokens without comments. Each piece of text in a template literal becomes one
 * token, prefixed with a backtick.
 */
export function tokensOf(source: string): readonly string[] {
  const tokens: string[] = [];
  /**
   * A stack with one entry for each open brace. The entry is true if that brace is the `${` of a
   * template literal.
   */
  const braces: boolean[] = [];
  TOKEN.lastIndex = 0;
  for (let match = TOKEN.exec(source); match !== null; match = TOKEN.exec(source)) {
    const [token] = match;
    if (token === '{') braces.push(false);
    if (token === '`' || (token === '}' && braces.pop())) {
      TEMPLATE_TEXT.lastIndex = TOKEN.lastIndex;
      const [whole = '', text = '', end] = TEMPLATE_TEXT.exec(source) ?? [];
      TOKEN.lastIndex += whole.length;
      if (end === '${') braces.push(true);
      tokens.push(`\`${text}`);
    } else if (!/^\/[/*]/.test(token)) tokens.push(token);
  }
  return tokens;
}

/**
 * tsx wraps inner functions as `__name(inner, "inner")`. This drops the string argument of those
 * calls, because other builds do not have it.
 */
function withoutNameHelpers(tokens: readonly string[]): readonly string[] {
  const callees: (string | undefined)[] = [];
  return tokens.filter((token, at) => {
    if (token === '(') callees.push(tokens[at - 1]);
    if (token === ')') callees.pop();
    return callees.at(-1) !== '__name' || tokens[at + 1] !== ')' || !token.startsWith('"');
  });
}

/**
 * Whether the token at index `at` is a variable that a compiler has generated for an imported
 * module. It is recognised by its name, or by the call pattern `(0, module.name)()`.
 */
function isModule(tokens: readonly string[], at: number): boolean {
  if (tokens[at - 1] === '.') return false;
  const isCall = at >= 3 && tokens.slice(at - 3, at).join('') === '(0,' && tokens[at + 3] === ')';
  return isCall || MODULE.test(tokens[at] ?? '');
}

/**
 * Extracts the words from a string literal. Only the words are compared, because build tools may
 * change the quotes and escapes.
 */
function wordsIn(literal: string): readonly string[] {
  const text = literal.replace(ESCAPE, (_, point, unit, byte) => {
    const code = Number.parseInt(point ?? unit ?? byte, 16);
    return code <= 0x10ffff ? String.fromCodePoint(code) : ' ';
  });
  return text.match(/[\p{ID_Continue}$]+/gu) ?? [];
}

function sorted(words: readonly string[]): readonly string[] {
  return [...new Set(words)].filter((word) => !UNSTABLE.has(word)).sort();
}
