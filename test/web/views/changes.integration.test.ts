import { expect, test } from 'vitest';
import { patched } from '../../../src/codec/patch.ts';
import { changeOf } from '../../../src/web/views/changes.ts';
import { treeOf } from '../../../src/web/views/json-tree.ts';
import { RandomJson } from '../random-json.ts';

test('applying a patch yields the next view, even if its tree shares parts with the views of other viewers', () => {
  for (let seed = 1; seed <= 100; seed += 1) {
    const random = new RandomJson(seed);
    let view = { v: random.value(2) };
    let tree = treeOf(view);
    for (let round = 0; round < 20; round += 1) {
      const next = { v: random.edited(view.v) };
      const peer = treeOf({ v: random.edited(next.v) }, tree);
      const nextTree = treeOf(next, peer, tree);
      // Fills the cache with changes from another base.
      changeOf(treeOf({ v: random.edited(view.v) }), nextTree);
      const change = changeOf(tree, nextTree);
      const page = patched(view, JSON.parse(change || '{}'));
      expect(JSON.stringify(page), `seed ${seed}`).toBe(JSON.stringify(next));
      expect(change, `seed ${seed}`).toBe(changeOf(treeOf(view), treeOf(next)));
      [view, tree] = [next, nextTree];
    }
  }
});
