/** Makes a code block of a document runnable, by nesting its paragraphs in scopes. */

export interface FragmentParts {
  readonly imports: string;
  readonly body: string;
}

export function partsOf(text: string): FragmentParts {
  const pattern = /^import [^;]*;$/gm;
  return { imports: (text.match(pattern) ?? []).join('\n'), body: text.replace(pattern, '') };
}

/** Nests the paragraphs, so that a later one can both use and redeclare an earlier variable. */
export function nested(body: string): string {
  return nest(paragraphsOf(body));
}

/** Like `nested`, and prints each declared value, and each result that a comment promises. */
export function reporting(body: string): string {
  return nest(paragraphsOf(body).map(withReports));
}

function paragraphsOf(body: string): readonly string[] {
  return body.split(/\n\s*\n(?=\S)/);
}

function nest(blocks: readonly string[]): string {
  return `${blocks.join('\n{\n')}\n${'}'.repeat(blocks.length - 1)}\n`;
}

function withReports(paragraph: string): string {
  const promises = paragraph.replace(
    /^(NodeId\..*\)); *\/\/ (true|false)\b.*$/gm,
    (_, call, promised) => `report(${JSON.stringify(call)}, [${call}, ${promised}]);`,
  );
  return [promises, ...declared(paragraph).map((name) => `report('${name}', ${name});`)].join('\n');
}

function declared(paragraph: string): readonly string[] {
  const declarations = paragraph.matchAll(/^const (?:\{ (.*?) \}|(\w+)) = /gm);
  return [...declarations].flatMap(([, several, one]) => several?.split(', ') ?? one ?? []);
}
