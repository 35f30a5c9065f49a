// Rearranges TypeDoc's model, which has a module for each entry point, into one for each page.
import { errorSection, isError } from './errors.mjs';
import { slugOf } from './markdown.mjs';
import { linkRepeats } from './repeats.mjs';
import { Source } from './source.mjs';
import { tableOf } from './tables.mjs';
import { errorPageOf, TOPICS, topicOf } from './topics.mjs';

/** These pages describe their errors themselves. All other errors are on the pages of errors. */
const KEEP_ERRORS = ['client', 'low-level'];

export class Model {
  #typedoc;
  /** The node of the source for each reflection. */
  #declarations = new Map();
  /** By name: a topic with its `exports`, its `tables` by export, and the sections of `errors`. */
  pages = new Map(TOPICS.map((topic) => [topic.name, newPage(topic)]));
  source;

  /** `entries` has the name under which programs import each entry file. */
  constructor(typedoc, converter, entries) {
    this.#typedoc = typedoc;
    const { Converter, ReflectionKind, TypeScript } = typedoc;
    converter.on(Converter.EVENT_CREATE_DECLARATION, (context, reflection) => {
      const declaration = context.getSymbolFromReflection(reflection)?.declarations?.[0];
      if (declaration) this.#declarations.set(reflection, declaration);
      if (reflection.kindOf(ReflectionKind.Module))
        reflection.name = entries.get(fileOf(declaration));
    });
    converter.on(Converter.EVENT_RESOLVE_BEGIN, ({ project, programs }) => {
      this.source = new Source(TypeScript, programs[0]);
      const exported = this.#exportsOf(project);
      this.#regroup(project, exported);
      this.#simplify(project, exported);
    });
  }

  /** Each export once, with all entry points that have it. */
  #exportsOf(project) {
    const all = project.children.flatMap(({ children = [] }) => children);
    const targetOf = (each) => each.tryGetTargetReflectionDeep?.() ?? each;
    return all
      .filter((each) => targetOf(each) === each)
      .map((reflection) => ({
        reflection,
        declaration: this.#declarations.get(reflection),
        entries: all
          .filter((each) => targetOf(each) === reflection)
          .map(({ parent }) => parent.name),
      }));
  }

  #regroup(project, exported) {
    const { DeclarationReflection, ReflectionKind, TypeScript: ts } = this.#typedoc;
    const entryPoints = [...project.children];
    for (const each of exported) {
      const { reflection, declaration, entries } = each;
      const file = fileOf(declaration).slice('src/'.length);
      const topic = topicOf(reflection.name, file, entries);
      if (!KEEP_ERRORS.includes(topic.name) && isError(reflection, declaration, ts)) {
        const { errors, entry } = this.pages.get(errorPageOf(file));
        errors.push(errorSection(ts, this.source, each, this.#declarations, entry));
        continue;
      }
      if (!this.pages.has(topic.name)) this.pages.set(topic.name, newPage(topic));
      const page = this.pages.get(topic.name);
      if (!page.module) {
        page.module = new DeclarationReflection(topic.name, ReflectionKind.Module, project);
        project.registerReflection(page.module, undefined, undefined);
        project.addChild(page.module);
      }
      page.exports.push(each);
      const generated = tableOf(this.source, declaration);
      if (generated) page.tables.set(reflection.name, generated);
    }
    for (const { module, exports } of this.pages.values()) {
      for (const { reflection } of exports) move(reflection, module);
    }
    for (const entryPoint of entryPoints) project.removeReflection(entryPoint);
  }

  #simplify(project, exported) {
    const { IntrinsicType, ReflectionKind } = this.#typedoc;
    const basesOf = (declaration) => {
      const names = (declaration?.heritageClauses ?? []).flatMap((each) =>
        each.getText().split(/\W+/),
      );
      return exported
        .filter((each) => each.declaration !== declaration && names.includes(each.reflection.name))
        .flatMap((each) => [each.declaration, ...basesOf(each.declaration)]);
    };
    for (const [reflection, declaration] of this.#declarations) {
      // An inherited member is described with its own type, if the links to the bases lead there.
      const isRepeated =
        reflection.inheritedFrom &&
        basesOf(this.#declarations.get(reflection.parent)).includes(declaration.parent);
      if (isRepeated || isForXState(reflection, declaration)) project.removeReflection(reflection);
    }
    // A mapped type, like that of the option `limits`, would repeat the table that it maps.
    for (const each of project.getReflectionsByKind(ReflectionKind.Property)) {
      const isMapped = /^\{\s+readonly \[\w+ in keyof/.test(
        this.#declarations.get(each)?.type?.getText(),
      );
      if (isMapped && each.type?.declaration?.children) each.type = new IntrinsicType('object');
    }
    // The bounds of type parameters would hide the parameters behind them.
    for (const each of project.getReflectionsByKind(ReflectionKind.TypeParameter)) {
      Object.assign(each, { type: undefined, default: undefined });
    }
  }

  /** Call it after the conversion, when links are resolved and members are grouped. */
  arrange() {
    const { ReflectionGroup } = this.#typedoc;
    const modules = [...this.pages.values()].flatMap(({ module }) => module ?? []);
    for (const module of modules) {
      const sorted = module.groups.flatMap(({ children }) => children.toSorted(byName));
      const group = new ReflectionGroup('Exports', module);
      group.children = sorted.toSorted((a, b) => rankOf(b) - rankOf(a));
      module.groups = [group];
    }
    const exports = modules.flatMap(({ groups }) => groups[0].children);
    linkRepeats(this.#typedoc, exports);
    for (const each of exports) this.#moveDetails(each);
  }

  /** A cell holds one paragraph, so the rest of a property's comment gets a heading below. */
  #moveDetails(owner) {
    const { Comment, CommentTag, ReflectionKind } = this.#typedoc;
    const members = owner.children ?? owner.type?.declaration?.children ?? [];
    const details = members.flatMap(({ name, comment, kind }) => {
      if (!comment || kind !== ReflectionKind.Property) return [];
      const examples = comment
        .getTags('@example')
        .flatMap(({ content }) => [text('\n\n'), ...content]);
      comment.removeTags('@example');
      const [first, rest] = splitAtParagraph(comment.summary);
      if (rest.length + examples.length === 0) return [];
      const heading = `${owner.name}.${name}`;
      comment.summary = [...first, text(` [More](#${slugOf(heading)})`)];
      return [text(`\n\n#### ${heading}\n\n`), ...rest, ...examples];
    });
    if (details.length === 0) return;
    owner.comment ??= new Comment();
    owner.comment.blockTags.push(new CommentTag('@details', details));
  }
}

const newPage = (topic) => ({ ...topic, exports: [], tables: new Map(), errors: [] });
const fileOf = (node) => node.getSourceFile().fileName.slice(process.cwd().length + 1);
const text = (value) => ({ kind: 'text', text: value });
const byName = (a, b) => (a.name < b.name ? -1 : 1);

/** A page begins with its main exports, which are those with an example. */
function rankOf(reflection) {
  const comments = [reflection, ...(reflection.signatures ?? [])].map(({ comment }) => comment);
  const isFirst = /^(?:Cluster(?:Config|Event|Error)?|EntitiesOf|WarningCode)$/.test(
    reflection.name,
  );
  return Number(isFirst) * 2 + Number(comments.some((comment) => comment?.getTag('@example')));
}

function move(reflection, module) {
  reflection.parent.removeChild(reflection);
  reflection.parent = module;
  module.addChild(reflection);
}

function splitAtParagraph(parts) {
  const at = parts.findIndex((part) => part.kind === 'text' && /\n\n|\n- /.test(part.text));
  if (at < 0) return [parts, []];
  const cut = parts[at].text.search(/\n\n|\n- /);
  return [
    [...parts.slice(0, at), text(parts[at].text.slice(0, cut))],
    [text(parts[at].text.slice(cut).trimStart()), ...parts.slice(at + 1)],
  ];
}

/**
 * Whether a member exists only for XState or the runtime: `_send`, symbols, and the stubs that make
 * a reference a target of `sendTo`. Other internal members have the tag `@internal`.
 */
function isForXState({ name }, declaration) {
  return (
    name === '_send' || name.startsWith('[') || declaration.parent?.name?.text === 'ActorRefBase'
  );
}
