// Makes the pages of the reference from TypeDoc's Markdown and the generated tables.
import { commandRules, commandTables } from './commands.mjs';
import { blocks, code, headingsOf, slugOf, table } from './markdown.mjs';
import { metricTables } from './tables.mjs';

const NOTICE =
  '<!-- Written by `npm run docs:reference`, from src/ and scripts/reference/rules/. -->';

/**
 * The headings of sections that only repeat the signature. Such a section is dropped unless a
 * comment adds to it.
 */
const REPEATS =
  /^#+ (?:Type Parameters|Parameters|Returns|Overrides|Inherited from|Implementation of|Extended by|Type Declaration)\n/;

const TABLES = {
  metrics: metricTables,
  commands: commandTables,
  'command-rules': commandRules,
  'store-commands': commandRules,
};

/** The text of each page by its file name. `written` gives TypeDoc's text for a page. */
export function pagesOf({ pages, source }, written) {
  const texts = [...pages.values()].map((page) => {
    const sections = page.module
      ? written(page.name)
          .split(/^(?=## )/m)
          .slice(1)
      : [];
    const [first, ...rest] = sections.map((section) =>
      withErrorLinks(
        withReasonLink(exportSection(section, page.tables), [...pages.values()]),
        page,
        [...pages.values()],
      ),
    );
    const text = blocks(
      `# ${page.title}`,
      NOTICE,
      page.errors.length > 0
        ? `${page.about} Import an error from ${code(page.entry)}, unless its section names other entry points.`
        : `${page.about} ${importsOf(page.exports)}`.trim(),
      first,
      ...page.errors.toSorted(),
      ...rest,
      TABLES[page.name]?.(source, page.name),
    );
    return [`${page.name}.md`, `${text}\n`];
  });
  const rows = [...pages.values()].map(({ name, title, about }) => [
    `[${title}](${name}.md)`,
    about,
  ]);
  const index = blocks(
    '# Reference',
    NOTICE,
    'These pages give the exact rules of every export, grouped by task. Your editor shows the same\n' +
      'descriptions. Where the rules are long, it shows a summary and names the page that has the rest.',
    table(['Page', 'Content'], rows),
  );
  return new Map([...texts, ['README.md', `${index}\n`]]);
}

/** Names the entry point that has most exports of a page, and the exceptions. */
function importsOf(exports) {
  if (exports.length === 0) return '';
  const count = (entry) => exports.filter(({ entries }) => entries.includes(entry)).length;
  const [main] = exports.flatMap(({ entries }) => entries).toSorted((a, b) => count(b) - count(a));
  const others = exports.filter(({ entries }) => !entries.includes(main));
  const exceptions = [...new Set(others.map(({ entries }) => entries[0]))].map((entry) => {
    const names = others.filter(({ entries }) => entries[0] === entry);
    return ` These come from ${code(entry)} instead: ${names.map(({ reflection }) => code(reflection.name)).join(', ')}.`;
  });
  return `Import from ${code(main)}.${exceptions.join('')}`;
}

function exportSection(written, tables) {
  const [top, ...parts] = written
    .replaceAll('\n***\n', '')
    .replace(/<a id="[^"]*"><\/a> /g, '')
    .replace(/^(#+) `abstract` /gm, '$1 ')
    // The code of an accessor or a constructor begins with `get` or `new`, so it needs no label.
    .replace(/^#+ (?:Get Signature|Constructor)\n\n/gm, '')
    // Markdown needs no escape inside a word, where it hides a name from a search of the text.
    .replace(/(?<=[A-Za-z\d])\\_(?=[A-Za-z\d])/g, '_')
    .split(/^(?=#+ )/m);
  const generated = tables.get(headingsOf(top)[0].name);
  if (generated) return blocks(top.replace(/```ts\n.*?```\n\n?/s, '').trim(), generated);
  // A base type that is not exported has no link, and its members are listed here.
  const isHiddenBase = (part) => part.startsWith('### Extends\n') && !part.includes('](');
  const kept = parts.filter(
    (part) => !isHiddenBase(part) && (!REPEATS.test(part) || part.includes('| Description |')),
  );
  const isDetail = (part) => /^#### [\w\\]+\.\S+\n/.test(part);
  const others = kept.filter((part) => !isDetail(part) && !part.startsWith('### Details\n'));
  const afterTable = others.findIndex((part) => /^\| (?:Property|Name) \|/m.test(part)) + 1;
  const ordered = others.toSpliced(afterTable || others.length, 0, ...kept.filter(isDetail));
  return blocks(...[top, ...ordered].map((part) => withDefaults(part).trim()));
}

/** Links the errors that a `@throws` names. The browser client has an `AskError` of its own. */
function withErrorLinks(section, page, allPages) {
  if (page.name === 'client') return section;
  const linked = (name) => {
    const home = allPages.find(({ errors }) =>
      errors.some((each) => each.startsWith(`## ${name}\n`)),
    );
    return home ? `[${name}](${home.name}.md#${slugOf(name)})` : name;
  };
  return section.replace(/(?<=^#+ Throws\n\n).+/gm, (line) =>
    line.replace(/(?<![`[#])\b\w+Error\b/g, linked),
  );
}

/** A type that lists the reasons of an error links to that error's table, which explains them. */
function withReasonLink(section, allPages) {
  return section.replace(/^One of `.+/m, (line) => {
    const reasons = line.match(/\w+(?='`)/g).join();
    for (const { name: page, errors } of allPages) {
      const error = errors.find(
        (each) =>
          each
            .match(/(?<=^\| `)\w+(?=` \|)/gm)
            ?.toSorted()
            .join() === reasons,
      );
      if (!error?.includes('\n- `reason`')) continue;
      const [{ name, anchor }] = headingsOf(error);
      return `A reason of [${name}](${page}.md#${anchor}).`;
    }
    return line;
  });
}

/** "Default 3." or "Default: none.", up to the end of the sentence. */
const DEFAULT = /(?<=^|\.\)? )Default:? (.+?)\.(?: (?=[A-Z`'[])|$)/;

/** Moves the defaults of a table of properties into a column. */
function withDefaults(text) {
  return text.replace(
    /^\| (?:Property|Name) \| Type \| Description \|\n(?:\|.*\n?)+/gm,
    (whole) => {
      const lines = whole.trim().split('\n').slice(2);
      const rows = lines.map((line) => {
        const [name, type, description = ''] = line.slice(2, -2).split(' | ');
        const [, value = ''] = DEFAULT.exec(description) ?? [];
        return [name, type, value, description.replace(DEFAULT, '').trim()];
      });
      if (!rows.some(([, , value]) => value)) return whole;
      return `${table(['Option', 'Type', 'Default', 'Description'], rows)}\n`;
    },
  );
}

/**
 * TypeDoc numbers its anchors over all members, and GitHub and the site over headings. `targets`
 * has the export and the member for each of TypeDoc's addresses.
 */
export function withAnchors(texts, targets) {
  const headings = new Map([...texts].map(([file, text]) => [file, headingsOf(text)]));
  const anchorOf = (file, [owner, member]) => {
    const all = headings.get(file);
    const at = all.findIndex(({ level, name }) => level === 2 && name === owner);
    const end = all.findIndex(({ level }, index) => index > at && level === 2);
    const inside = all.slice(at + 1, end < 0 ? undefined : end);
    const names = [member, `${owner}.${member}`];
    return (inside.find(({ name }) => names.includes(name)) ?? all[at]).anchor;
  };
  const relink = (file, text) =>
    text.replace(/(?<!\[More)\]\(([\w-]+\.md)?#([^)]+)\)/g, (link, other = '', anchor) => {
      const target = targets.get(`${other || file}#${anchor}`);
      return target ? `](${other}#${anchorOf(other || file, target)})` : link;
    });
  return new Map([...texts].map(([file, text]) => [file, relink(file, text)]));
}
