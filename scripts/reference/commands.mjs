// The pages of the commands, from the text of `--help` and from its topics.
import { blocks, code, slugOf, table } from './markdown.mjs';

const COMMAND = /^ {2}(chartmesh .+?) {2,}(.+)$/gm;
const HEADING = /^\S.*:$/gm;
const FLAG = /^ {2}(--.+?)(?: {2,}(.+(?:\n {8,}.+)*))?$/gm;

/** The topics that have a page of their own, because they are about a whole store. */
const STORE_TOPICS = ['Checking and migrating', 'Copying', 'Moving a kind', 'Adopting'];

const pageOf = (title) => (STORE_TOPICS.includes(title) ? 'store-commands' : 'command-rules');

export function commandTables(source) {
  const declared = (file, name) => source.declaration(`src/cli/${file}.ts`, name);
  const help = source.valueOf(declared('help', 'HELP'));
  const groups = source.valueOf(declared('call/arguments', 'OWN_OPTIONS'));
  const topics = source.valueOf(declared('help-topics', 'HELP_TOPICS'));
  const usages = [...help.matchAll(COMMAND)].map(([, usage, effect]) => [code(usage), effect]);
  const flags = [...help.matchAll(FLAG)].map(([, flag, effect = '']) => [
    code(flag),
    effect.replace(/\n +(?=[A-Z])/, '. '),
  ]);
  // `COMMANDS` is `new Map(Object.entries({ ... }))`.
  const { properties } = declared('commands', 'COMMANDS').initializer.arguments[0].arguments[0];
  const sections = properties.map((property) => {
    const name = property.name.text;
    const value = property.initializer ?? property;
    // A wrapper such as `withWorkerAdvice(forget)` keeps the flags of its argument.
    const command = source.declarationOf(value.arguments?.[0] ?? value);
    const own = command.initializer?.properties?.find((each) => each.name?.text === 'own');
    const names = (own ? source.valueOf(own) : []).flatMap((group) => groups[group].names);
    const rows = usages.filter(([usage]) => usage.split(/[ `]/)[2] === name);
    if (rows.length === 0) throw new Error(`The command ${name} has no line in HELP`);
    const links = topics
      .filter(({ commands }) => commands?.includes(name))
      .map(({ title }) => `[${title}](${pageOf(title)}.md#${slugOf(title)})`);
    return blocks(
      `## ${name}`,
      rows.map(([usage, effect]) => `- ${usage}: ${effect}`).join('\n'),
      names.length > 0 &&
        `Besides the general [flags](#flags), it takes ${names.map((each) => code(`--${each}`)).join(', ')}.`,
      links.length > 0 && `For its exact rules, see ${links.join(', ')}.`,
    );
  });
  const notes = help
    .replace(HEADING, '')
    .replace(COMMAND, '')
    .replace(FLAG, '')
    .trim()
    .split(/\n+(?=\S)/)
    .slice(1);
  return blocks(
    notes.map((note) => `- ${note}`).join('\n'),
    '## Flags',
    table(['Flag', 'Effect'], flags),
    ...sections,
  );
}

export function commandRules(source, page) {
  const topics = source.valueOf(source.declaration('src/cli/help-topics.ts', 'HELP_TOPICS'));
  const own = topics.filter(({ title }) => pageOf(title) === page);
  return blocks(...own.map(({ title, text }) => blocks(`## ${title}`, ...paragraphsOf(text))));
}

/** The text is for a terminal. A paragraph with columns or indentation keeps its layout. */
function paragraphsOf(text) {
  const escaped = (plain) => plain.replace(/`[^`]*`|[<*]/g, (at) => (at[1] ? at : `\\${at}`));
  return text
    .replace(/^\n|\n$/g, '')
    .split('\n\n')
    .map((each) =>
      each.includes('  ') && !/^(?:-|\d+\.) /m.test(each)
        ? `\`\`\`text\n${each}\n\`\`\``
        : escaped(each),
    );
}
