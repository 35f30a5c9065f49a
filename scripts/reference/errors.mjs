// The sections of the errors. TypeDoc would repeat the members of the base class for each of them,
// and would leave out what a reader looks for: the reasons and their hints.
import { blocks, code, table } from './markdown.mjs';

/** `ClusterError` describes these. */
const COMMON = ['code', 'hint', 'retryable', 'constructor', 'is', '[hasInstance]'];

export const isError = ({ name, flags }, declaration, ts) =>
  name.endsWith('Error') && ts.isClassDeclaration(declaration) && !flags.isAbstract;

/** `usualEntry` is the entry point that the page names once for all its errors. */
export function errorSection(
  ts,
  source,
  { reflection, declaration, entries },
  declarations,
  usualEntry,
) {
  const member = (name) => reflection.children?.find((child) => child.name === name);
  const [errorCode, hint] = ['code', 'hint'].map((name) => member(name)?.type?.value);
  const fields = (reflection.children ?? [])
    .filter(({ name, flags }) => !COMMON.includes(name) && !flags.isExternal)
    .map((field) => {
      const comment = source.commentOf(declarations.get(field)).replace(/\s+/g, ' ');
      return `- ${code(field.name)}${comment && `: ${comment}`}`;
    });
  const from = new Intl.ListFormat('en-GB').format(entries.map(code));
  const origin = [
    errorCode && code(errorCode),
    from !== code(usualEntry) && `${errorCode ? 'from' : 'From'} ${from}`,
  ]
    .filter(Boolean)
    .join(', ');
  return blocks(
    `## ${reflection.name}`,
    `${origin && `${origin}.`} ${source.commentOf(declaration)}`.trim(),
    hint && `Hint: ${hint}`,
    fields.join('\n'),
    reasonTable(ts, source, declaration),
  );
}

/** From the tables of hints that the class names. A comment on a hint describes its reason. */
function reasonTable(ts, source, declaration) {
  const rows = new Map();
  const visit = (node) => {
    if (ts.isIdentifier(node) && /(?:ADVICE|HINTS)$/.test(node.text)) {
      const advice = source.valueOf(node);
      const outer = source.propertiesOf(source.declarationOf(node));
      const inner =
        outer.find(({ name }) => name.text === 'hints')?.initializer.properties ?? outer;
      for (const [reason, hint] of Object.entries(advice.hints ?? advice)) {
        const property = inner.find(({ name }) => name.text === reason);
        const comment = property ? source.commentOf(property) : '';
        const retryable = advice.retryable?.includes(reason) ? 'yes' : '';
        rows.set(reason, [code(reason), `${comment} ${hint}`.trim(), retryable]);
      }
    }
    ts.forEachChild(node, visit);
  };
  visit(declaration);
  const columns = [...rows.values()].some(([, , retryable]) => retryable) ? 3 : 2;
  const cut = (row) => row.slice(0, columns);
  return rows.size > 0 && table(cut(['Reason', 'Hint', 'Retryable']), [...rows.values()].map(cut));
}
