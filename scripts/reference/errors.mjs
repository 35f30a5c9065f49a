// The page of all errors. TypeDoc would repeat the members of the base class for each of them, and
// would leave out what a reader looks for: the reasons and their hints.
import { pageOf } from './pages.mjs';

/** The base classes stay on the pages of their modules, which describe the common fields. */
const COMMON = ['code', 'hint', 'retryable', 'constructor', 'is'];

export class ErrorPage {
  #typedoc;
  /** The hints of each class by their reasons. */
  #hints = new Map();

  constructor(typedoc) {
    this.#typedoc = typedoc;
  }

  /** Notes the tables of hints that the class names. */
  see({ checker }, reflection, source) {
    const { ReflectionKind, TypeScript: ts } = this.#typedoc;
    if (!reflection.kindOf(ReflectionKind.Class) || !reflection.name.endsWith('Error')) return;
    const hints = new Map();
    const visit = (node) => {
      if (ts.isIdentifier(node) && /(?:ADVICE|HINTS)$/.test(node.text)) {
        const table = this.#constant(checker, node);
        for (const [reason, hint] of Object.entries(table.hints ?? table)) hints.set(reason, hint);
      }
      ts.forEachChild(node, visit);
    };
    visit(source);
    this.#hints.set(reflection, hints);
  }

  /** The value of a constant expression of strings and objects. Arrays are left out. */
  #constant(checker, node) {
    const { TypeScript: ts } = this.#typedoc;
    const evaluate = (part) => this.#constant(checker, part);
    if (ts.isStringLiteralLike(node)) return node.text;
    if (ts.isArrayLiteralExpression(node)) return undefined;
    if (ts.isAsExpression(node) || ts.isSatisfiesExpression(node)) return evaluate(node.expression);
    if (ts.isBinaryExpression(node)) return evaluate(node.left) + evaluate(node.right);
    if (ts.isTemplateExpression(node)) {
      const spans = node.templateSpans.map((span) => evaluate(span.expression) + span.literal.text);
      return node.head.text + spans.join('');
    }
    if (ts.isObjectLiteralExpression(node)) {
      const entries = node.properties.map((each) => [each.name.text, evaluate(each.initializer)]);
      return Object.fromEntries(entries);
    }
    const symbol = checker.getSymbolAtLocation(node);
    const isImport = symbol && symbol.flags & ts.SymbolFlags.Alias;
    const declared = (isImport ? checker.getAliasedSymbol(symbol) : symbol)?.valueDeclaration;
    if (declared?.initializer) return evaluate(declared.initializer);
    throw new Error(`A hint has a part that is not a constant: ${node.getText()}`);
  }

  /** Removes the errors from the project, and returns their page. */
  takeFrom(project) {
    const errors = [...this.#hints.keys()].filter(({ flags }) => !flags.isAbstract);
    const sections = errors
      .toSorted((a, b) => (a.name < b.name ? -1 : 1))
      .map((error) => this.#section(error));
    for (const error of errors) project.removeReflection(error);
    return pageOf(
      'Errors',
      'Each error of Node.js programs extends [`ClusterError`](chartmesh.md#abstract-clustererror), and has\n' +
        'a `code` that stays the same in later releases, a `hint` and `retryable`. Later releases may add\n' +
        'reasons.',
      ...sections,
    );
  }

  #section(error) {
    const member = (name) => error.children?.find((child) => child.name === name);
    const [code, hint] = ['code', 'hint'].map((name) => member(name)?.type?.value);
    const fields = (error.children ?? []).filter(
      (child) => !COMMON.includes(child.name) && !child.flags.isExternal,
    );
    const reasons = [...this.#hints.get(error)].map(
      ([reason, text]) => `| \`${reason}\` | ${text} |`,
    );
    return [
      `## ${error.name}`,
      `${code ? `\`${code}\`, from` : 'From'} \`${error.parent.name}\`. ${this.#summaryOf(error)}`.trim(),
      hint && `Hint: ${hint}`,
      fields
        .map((field) => `- \`${field.name}\`: ${this.#summaryOf(field)}`.replace(/: $/, ''))
        .join('\n'),
      reasons.length > 0 && ['| reason | hint |', '| --- | --- |', ...reasons].join('\n'),
    ]
      .filter(Boolean)
      .join('\n\n');
  }

  #summaryOf({ comment }) {
    return this.#typedoc.Comment.combineDisplayParts(comment?.summary).replaceAll('\n', ' ');
  }
}
