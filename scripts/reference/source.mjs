// Reads constants, unions and their comments from the source, for the tables that TypeDoc lacks.

export class Source {
  #ts;
  #program;
  #checker;

  constructor(ts, program) {
    this.#ts = ts;
    this.#program = program;
    this.#checker = program.getTypeChecker();
  }

  /** The type or constant of this name at the top of a file. */
  declaration(file, name) {
    const found = this.#program
      .getSourceFile(file)
      ?.statements.flatMap((each) => each.declarationList?.declarations ?? each)
      .find((each) => each.name?.text === name);
    if (!found) throw new Error(`The reference needs ${name} of ${file}`);
    return found;
  }

  /** The declaration that a name refers to, also through imports. */
  declarationOf(node) {
    const symbol = this.#ts.isShorthandPropertyAssignment(node)
      ? this.#checker.getShorthandAssignmentValueSymbol(node)
      : this.#checker.getSymbolAtLocation(node);
    const isImport = symbol && symbol.flags & this.#ts.SymbolFlags.Alias;
    return (isImport ? this.#checker.getAliasedSymbol(symbol) : symbol)?.valueDeclaration;
  }

  /** The value of a constant expression of strings, arrays and objects. */
  valueOf(node) {
    const ts = this.#ts;
    const evaluate = (part) => this.valueOf(part);
    if (ts.isStringLiteralLike(node)) return node.text;
    if (ts.isArrayLiteralExpression(node)) return node.elements.map(evaluate);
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
    const initializer = node.initializer ?? this.declarationOf(node)?.initializer;
    if (initializer) return evaluate(initializer);
    throw new Error(`The reference needs a constant in place of: ${node.getText()}`);
  }

  /** The properties of a constant with `as const`, or none for any other declaration. */
  propertiesOf({ initializer }) {
    const isConst = initializer && this.#ts.isAsExpression(initializer);
    return (isConst && initializer.expression.properties) || [];
  }

  /** The text of the doc comment before a node, up to its first tag. */
  commentOf(node) {
    const statement = this.#ts.isVariableDeclaration(node) ? node.parent.parent : node;
    return lastComment(node.getSourceFile().text.slice(statement.pos, statement.getStart()));
  }

  /** The members of a union, each with the comment before its `|`. None for any other type. */
  membersOf({ type }) {
    if (!type || !this.#ts.isUnionTypeNode(type)) return [];
    return type.types.map((node, at) => {
      const from = type.types[at - 1]?.end ?? type.pos;
      return { node, comment: lastComment(node.getSourceFile().text.slice(from, node.getStart())) };
    });
  }

  /** The strings of a type that is a union of string literals. */
  literalsOf(node) {
    const type = this.#checker.getTypeFromTypeNode(node);
    return (type.types ?? [type]).map(({ value }) => value).toSorted();
  }

  /** The declarations of the properties of a type, also of those that it inherits. */
  fieldsOf(node) {
    const properties = this.#checker.getTypeFromTypeNode(node).getProperties();
    return properties.map(({ declarations }) => declarations[0]);
  }
}

function lastComment(text) {
  const [, comment = ''] = [...text.matchAll(/\/\*\*(.*?)\*\//gs)].at(-1) ?? [];
  return comment
    .replace(/^ *\* ?/gm, '')
    .replace(/\{@link ([^}]+)\}/g, '`$1`')
    .split(/^@\w/m)[0]
    .trim();
}
