/**
 * Reads the names of a machine's context fields from its definition. It never calls a `context`
 * function, which may have side effects, or may never end for an input that was made up.
 */
import type { AnyActorLogic } from 'xstate';
import { fieldsOf } from '../../fields.ts';
import { ifMissingOf } from '../../xstate/if-missing.ts';
import { coreOf, isMachine } from '../../xstate/machines.ts';
import { partsOf } from '../sequence/parts.ts';
import { tokensOf } from '../unnamed-matching/source-words.ts';

export interface WrittenFields {
  /** The keys of a constant context, or those that a function's object literal spells out. */
  readonly all: readonly string[];
  /** Those of them that a stored instance needs, and does not get from `meta.ifMissing`. */
  readonly needed: readonly string[];
}

interface Field {
  readonly name: string;
  /** True if the field only passes a part of the input on, which may be optional. */
  readonly isPassedOn: boolean;
}

/** Null if the fields are unknown, or if the context is not the application's to define. */
export function writtenFieldsOf(logic: AnyActorLogic): WrittenFields | null {
  const ifMissing = ifMissingOf(logic);
  if (!isMachine(logic) || partsOf(logic) || ifMissing === false) return null;
  const given: unknown = coreOf(logic).config.context;
  const fields = typeof given === 'function' ? fieldsInSource(String(given)) : fieldsIn(given);
  if (fields === null) return null;
  const needed = fields.filter((each) => !each.isPassedOn && !Object.hasOwn(ifMissing, each.name));
  return { all: fields.map(({ name }) => name), needed: needed.map(({ name }) => name) };
}

function fieldsIn(constant: unknown): readonly Field[] {
  return Object.entries(fieldsOf(constant))
    .filter(([, value]) => value !== undefined)
    .map(([name]) => ({ name, isPassedOn: false }));
}

/** Leaves out spread and computed keys, and fields that are `undefined`. */
function fieldsInSource(source: string): readonly Field[] | null {
  const tokens = tokensOf(source);
  const lastOfHead = tokens[1] === '=' ? 0 : itemsAfter(tokens, tokens.indexOf('(')).end;
  // The arrow `=>` is two tokens.
  const literal = literalAt(tokens, lastOfHead + (tokens[lastOfHead + 1] === '=' ? 3 : 1));
  if (tokens[literal] !== '{') return null;
  const parameters = tokens.slice(0, lastOfHead + 1);
  return itemsAfter(tokens, literal).items.flatMap(([key = '', colon = ':', ...rest]) => {
    const value = rest.length > 0 ? rest.join('') : key;
    const isSpelled = colon === ':' && /^["'\p{ID_Start}$_]/u.test(key);
    if (!isSpelled || value === 'undefined' || value === 'void0') return [];
    const isPassedOn = parameters.includes(rest[0] ?? key) && /^[\w$]+(\??\.[\w$]+)*$/.test(value);
    return { name: key.replace(/^["']|["']$/g, ''), isPassedOn };
  });
}

/** The index of the first token that the function returns; -1 if it has several `return`s. */
function literalAt(tokens: readonly string[], body: number): number {
  if (tokens[body] === '(') return body + 1;
  const only = tokens.indexOf('return');
  return tokens[body] === '{' && only > 0 && only === tokens.lastIndexOf('return') ? only + 1 : -1;
}

/** Splits the tokens between an opening bracket and its closing one at their top-level commas. */
function itemsAfter(tokens: readonly string[], open: number) {
  const items: string[][] = [[]];
  let end = open + 1;
  for (let depth = 0; end < tokens.length; end += 1) {
    const token = tokens[end] ?? '';
    depth += Number(/^[([{]$/.test(token)) - Number(/^[)\]}]$/.test(token));
    if (depth < 0) break;
    if (depth === 0 && token === ',') items.push([]);
    else items.at(-1)?.push(token);
  }
  return { items, end };
}
