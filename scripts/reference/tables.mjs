// The tables of events, metrics, limits and commented unions.
import { readdirSync, readFileSync } from 'node:fs';
import { blocks, code, table } from './markdown.mjs';

/** A table that says more than TypeDoc's text for this export, or null. */
export function tableOf(source, declaration) {
  if (declaration.name?.text === 'ClusterEvent') return eventTable(source, declaration);
  if (declaration.type?.getText().startsWith('keyof typeof ')) {
    return `One of ${source
      .literalsOf(declaration.type)
      .map((each) => code(`'${each}'`))
      .join(', ')}.`;
  }
  const members = source.membersOf(declaration);
  const isLiteral = ({ node }) => /^['`]/.test(node.getText());
  if (members.some(({ comment }) => comment) && members.every(isLiteral)) {
    return unionTable(source, declaration);
  }
  const properties = source.propertiesOf(declaration);
  if (properties.length === 0 || !properties.every(({ initializer }) => initializer)) return null;
  const rows = properties.map((each) => [
    code(each.name.text),
    code(each.initializer.getText()),
    source.commentOf(each),
  ]);
  if (declaration.name.text === 'LIMITS') return limitTables(rows);
  return rows.some(([, , comment]) => comment)
    ? table(['Name', 'Default', 'Description'], rows)
    : table(
        ['Name', 'Default'],
        rows.map((row) => row.slice(0, 2)),
      );
}

/** The limits that the guide tells its readers about come first. */
function limitTables(rows) {
  const pages = readdirSync('docs', { recursive: true })
    .filter((name) => name.endsWith('.md') && !/^(?:reference|internals)\b/.test(name))
    .map((name) => `docs/${name}`);
  const words = new Set(
    ['README.md', ...pages].flatMap((page) => readFileSync(page, 'utf8').split(/\W+/)),
  );
  const isInGuide = ([name]) => words.has(name.slice(1, -1));
  const head = ['Name', 'Default', 'Description'];
  return blocks(
    table(head, rows.filter(isInGuide)),
    '### Advanced',
    'The guide does not mention the following limits, because few programs need to change them.',
    table(
      head,
      rows.filter((row) => !isInGuide(row)),
    ),
  );
}

function unionTable(source, declaration) {
  const rows = source.membersOf(declaration).map(({ node, comment }) => [
    code(
      node
        .getText()
        .slice(1, -1)
        .replace(/\$\{\w+\}/, '*'),
    ),
    comment,
  ]);
  return table(['Value', 'Meaning'], rows);
}

function eventTable(source, declaration) {
  const levels = source.valueOf(source.declaration('src/api/reports/log.ts', 'LEVELS'));
  const events = source.membersOf(declaration).map(({ node, comment }) => {
    const all = source.fieldsOf(node);
    const tag = all.find(({ name }) => name.text === 'type');
    const meaning = comment || source.commentOf(tag);
    const type = tag.type.literal.text;
    if (!meaning) throw new Error(`The event ${type} needs a comment in ClusterEvent`);
    return { type, meaning, fields: all.filter((field) => field !== tag) };
  });
  const fieldRows = events.flatMap(({ type, fields }) =>
    fields.map((field, at) => [
      at === 0 ? code(type) : '',
      code(`${field.name.text}${field.questionToken ? '?' : ''}`),
      code(field.type.getText()),
      field.parent.name?.text === 'DeadLetter' && source.commentOf(field)
        ? 'See [DeadLetter](actors.md#deadletter).'
        : source.commentOf(field),
    ]),
  );
  return blocks(
    table(
      ['Event', 'Level', 'Meaning'],
      events.map(({ type, meaning }) => [code(type), levels[type] ?? 'warn', meaning]),
    ),
    '### Fields',
    table(['Event', 'Field', 'Type', 'Description'], fieldRows),
  );
}

export function metricTables(source) {
  const section = (title, name) => {
    const declaration = source.declaration('src/telemetry/catalog.ts', name);
    const rows = source.propertiesOf(declaration).map((metric) => {
      const { unit, description, attributes } = source.valueOf(metric);
      const meaning = source.commentOf(metric) || description.replace(/\.?$/, '.');
      return [code(metric.name.text), code(unit), attributes.map(code).join(', '), meaning];
    });
    const head = ['Metric', 'Unit', 'Attributes', 'Meaning'];
    return blocks(`## ${title}`, source.commentOf(declaration), table(head, rows));
  };
  return blocks(
    'In the following tables, the attribute `entity` is the name of the kind.',
    section('Histograms', 'HISTOGRAMS'),
    section('Histograms of services', 'RPC_HISTOGRAMS'),
    section('Counters', 'COUNTERS'),
    section('Gauges', 'GAUGES'),
    section('Entity health', 'STORE_GAUGES'),
  );
}
