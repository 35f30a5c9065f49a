// TypeDoc prints a comment again for each overload, and for each type that inherits or implements
// a member. This keeps the comment in one place, and makes the other places link to it.

/** A comment of up to this many words is repeated, because it is quicker to read than to look up. */
const SHORT = 20;

const wordsIn = (text) => text.split(/\s+/).length;
const isOptions = (owner) => /(?:Options|Config)$/.test(owner.name);

/**
 * `owners` are the exports, in the order of the pages. Of those that share a member, the first one
 * describes it, but options come before other types, and an interface before a class that
 * implements it.
 */
export function linkRepeats(typedoc, owners) {
  const homes = new Map();
  const rankOf = (owner) => (isOptions(owner) ? 0 : owner.implementedTypes ? 2 : 1);
  for (const owner of owners.toSorted((a, b) => rankOf(a) - rankOf(b))) {
    dropRepeatsOfOverloads(typedoc, owner);
    for (const member of owner.children ?? owner.type?.declaration?.children ?? []) {
      const parts = member.signatures ?? [member.getSignature ?? member];
      const description = parts.map(textOf).join(' ');
      const key = `${member.name} ${description}`;
      const home = homes.get(key);
      // A table of options stays complete, with each default and summary.
      const isKept = wordsIn(description) <= SHORT || isOptions(owner);
      if (home && !isKept) {
        for (const part of parts) part.comment = pointerTo(typedoc, home);
      } else {
        homes.set(key, home ?? { name: `${owner.name}.${member.name}`, member });
        dropRepeatsOfOverloads(typedoc, member);
      }
    }
  }
}

function dropRepeatsOfOverloads({ Comment }, { signatures = [] }) {
  const [first, ...others] = signatures;
  for (const each of others) {
    if (!each.comment || textOf(each) !== textOf(first)) continue;
    each.comment = new Comment([{ kind: 'text', text: 'See the first signature.' }]);
  }
}

function pointerTo({ Comment }, { name, member }) {
  return new Comment([
    { kind: 'text', text: 'See ' },
    { kind: 'inline-tag', tag: '@link', text: name, target: member },
    { kind: 'text', text: '.' },
  ]);
}

function textOf({ comment }) {
  const parts = comment ? [comment.summary, ...comment.blockTags.map((tag) => tag.content)] : [];
  return parts.map((each) => each.map(({ text }) => text).join('')).join(' ');
}
