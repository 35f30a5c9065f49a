import { expect, test } from 'vitest';
import { changeOf } from '../../../src/web/views/changes.ts';
import { serialized, treeOf } from '../../../src/web/views/json-tree.ts';

const lines = Array.from({ length: 200 }, (_, at) => `line ${at}`);
const named = (names: string[]) => Object.fromEntries(names.map((name) => [name, 1]));

test.each([
  ['an edit', lines, ['new', ...lines.slice(1)], '{"0":["new"]}'],
  ['a sliding window', lines, [...lines.slice(1), 'new'], '[0,1,[],[199,0,["new"],{}]]'],
  ['a new first item', lines, ['new', ...lines.slice(0, -1)], '[0,0,["new"],[200,1,[],{}]]'],
  ['a long removal', lines, lines.slice(100), '[0,100,[],{}]'],
  ['sliding keys', named(lines), named([...lines.slice(1), 'k']), '[0,1,[],[199,0,[["k",1]],{}]]'],
  ['a growing string', lines.join(), `${lines.join()}!`, '"!"'],
  ['a patch longer than its value', [1, 2, 3], [4, 5, 6], '[[4,5,6]]'],
])('`changeOf` produces a short patch for %s', (_, before, after, patch) => {
  expect(changeOf(treeOf({ v: before }), treeOf({ v: after }))).toBe(`{"v":${patch}}`);
});

test('the tree of a view serializes exactly as `JSON.stringify` does', () => {
  const view = {
    lost: [undefined, () => 1, Symbol(), Number.NaN, -0, new Array(2), { gone: undefined }],
    converted: [new Date(0), Buffer.of(1), Uint8Array.of(2), { toJSON: (name: string) => name }],
    bare: Object.assign(Object.create(null), { a: 1 }),
    deep: JSON.parse(`${'['.repeat(200)}1${']'.repeat(200)}`),
  };
  expect(serialized(treeOf(view))).toBe(JSON.stringify(view));
  expect(changeOf(treeOf(view), treeOf(view))).toBe('');
});

test('the integer keys of a Proxy in a view are serialized in ascending order, as a page would see them', () => {
  const v = new Proxy({ 1: 1, 2: 2 }, { ownKeys: () => ['2', '1'] });
  expect(serialized(treeOf({ v }))).toBe('{"v":{"1":1,"2":2}}');
});

test('`treeOf` refuses a view with a cycle, a Set or a BigInt', () => {
  const cycle: unknown[] = [];
  cycle.push(cycle, cycle);
  expect(() => treeOf({ cycle })).toThrow('circular');
  expect(() => treeOf({ seats: new Set() })).toThrow('is a Set, which JSON cannot hold');
  expect(() => treeOf({ cents: 1n })).toThrow('"cents" is a BigInt, which JSON cannot hold');
});
