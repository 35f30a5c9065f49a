// The rules that are too long for a doc comment. Each is a Markdown file in `rules/`, named after
// its export or member. The comment has a paragraph that begins "See `docs/reference/PAGE.md`",
// and the file appears on that page.
import { readdirSync, readFileSync } from 'node:fs';
import { blocks, headingsOf, slugOf } from './markdown.mjs';

const FOLDER = 'scripts/reference/rules';
const POINTER = /^See `docs\/reference\/([\w-]+\.md)`(.*(?:\n.+)*)/gm;

/** The text of each file, by a name such as `postgresStore` or `KindOptions.machine`. */
export function readRules() {
  return new Map(
    readdirSync(FOLDER).map((file) => [
      file.replace(/\.md$/, ''),
      readFileSync(`${FOLDER}/${file}`, 'utf8').trim(),
    ]),
  );
}

/**
 * Adds the rules to the pages, which are keyed by file name. If a comment points to its own page,
 * the rules replace that paragraph. Otherwise they become a section at the end of the other page,
 * and the paragraph links to it. Throws if the files and the comments do not match.
 */
export function withRules(pages, rules) {
  const pointers = [...pages].flatMap(([file, text]) =>
    [...text.matchAll(POINTER)].map(({ 0: paragraph, 1: target, index }) => ({
      ...subjectOf(text.slice(0, index)),
      ...{ file, index, paragraph, target },
    })),
  );
  // An inherited member repeats its comment, but only one of the copies has a file.
  const homeOf = (paragraph) =>
    pointers.find((each) => each.paragraph === paragraph && rules.has(each.name));
  for (const name of rules.keys()) {
    if (pointers.some((each) => each.name === name)) continue;
    throw new Error(
      `${FOLDER}/${name}.md is unused: ${name} is not an export or a member of one, or its ` +
        'comment has no paragraph that begins "See `docs/reference/PAGE.md`"',
    );
  }
  for (const { name, paragraph, target } of pointers) {
    if (!homeOf(paragraph)) throw new Error(`The comment of ${name} needs ${FOLDER}/${name}.md`);
    if (!pages.has(target)) throw new Error(`The comment of ${name} names ${target}: no such page`);
  }
  const pageWithRules = (file, text) => {
    const replaced = text.replace(POINTER, (paragraph, target, rest, index) => {
      const home = homeOf(paragraph);
      const isInPlace = home.file === target;
      if (isInPlace && home.file === file && home.index === index) {
        return nested(rules.get(home.name), home.level);
      }
      const title = headingsOf(pages.get(target))[0].name;
      return `See [${title}](${target}#${isInPlace ? home.anchor : slugOf(home.name)})${rest}`;
    });
    const sections = pointers
      .filter((each) => each === homeOf(each.paragraph) && each.target === file)
      .filter((each) => each.file !== file)
      .map(({ name, file: from, anchor }) =>
        blocks(
          `## ${name}`,
          `This section continues the description of [\`${name}\`](${from}#${anchor}).`,
          nested(rules.get(name), 2),
        ),
      );
    return `${blocks(replaced.trimEnd(), ...sections)}\n`;
  };
  return new Map([...pages].map(([file, text]) => [file, pageWithRules(file, text)]));
}

/** The export or member whose description continues after this text. */
function subjectOf(textBefore) {
  const headings = headingsOf(textBefore);
  const owner = headings.findLast(({ level }) => level === 2);
  const member = headings.findLast(({ level }) => level <= 4);
  if (member.level !== 4) return owner;
  return { ...member, name: `${owner.name}.${member.name.split('.').at(-1)}` };
}

/** A file's headings begin with `##`. This puts them below a heading of the given level. */
function nested(text, level) {
  return text.replace(/^```[\s\S]*?^```$|^##(?=#* )/gm, (found) =>
    found === '##' ? '#'.repeat(level + 1) : found,
  );
}
