import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { InvalidWebOptionError } from '../../../src/errors/web.ts';
import { jsonOf, serialized, treeOf } from '../../../src/web/views/json-tree.ts';
import {
  CombinedContext,
  SharedField,
  sharedFieldsOf,
} from '../../../src/web/views/shared-fields.ts';
import { ENGINES } from '../engines.ts';
import { openHall, seats, ticking } from '../hall.ts';

type List = ReturnType<typeof seats>;
type Facts = { caller: { id: string }; context: { ticks: number; list: List } };

const machine = ticking(() => ({ list: seats(), secret: 'pin', at: new Date(0), set: new Set() }));

describe.each(ENGINES)('the rule `shared` with %s', (engine) => {
  const open = (rules: object) =>
    openHall(machine, { shared: ['list'], ...rules }, { engine, nodes: ['a'] });

  test('a reader sees the listed fields beside the view, and another caller sees nothing', async () => {
    const { page, read, settle } = await open({
      shared: ['ticks', 'list', 'at', 'absent', 'constructor', '__proto__'],
      read: ({ caller }: Facts) => caller.id !== 'eve',
      view: ({ caller }: Facts) => ({ me: caller.id }),
    });
    const [ann, eve] = [await page('ann'), await page('eve')];
    for (const ticks of [1, 2, 3]) {
      await settle(ann.ask({ type: 'tick' }));
      const view = { ticks, list: seats(), at: '1970-01-01T00:00:00.000Z', me: 'ann' };
      expect([ann.view(), await read('ann')]).toStrictEqual([view, view]);
    }
    expect([eve.getSnapshot().status, await read('eve')]).toEqual(['missing', undefined]);
  });

  test.each([[undefined], [null], [seats(1)]])(
    'a field of `view` with the value %j replaces the shared one, only for that caller and state',
    async (list) => {
      const view = ({ caller, context }: Facts) =>
        caller.id === 'bob' && context.ticks === 2 ? { list } : {};
      const { page, read, tick } = await open({ view });
      const pages = [await page('ann'), await page('bob'), await page('cem')];
      await tick(2);
      expect(pages.map((each) => each.view()?.list)).toEqual([seats(), list, seats()]);
      expect(await read('bob')).toEqual({ list });
      await tick();
      expect(pages[1]?.view()).toEqual({ list: seats() });
    },
  );

  test('rules that modify their context do not change a shared field', async () => {
    const { page, tick } = await open({
      read: ({ context }: Facts) => context.list.reverse().length > 0,
      view: ({ context }: Facts) => ({ taken: context.list.splice(0).length }),
    });
    const pages = [await page('ann'), await page('bob')];
    await tick(3);
    for (const { view } of pages) expect(view()).toEqual({ list: seats(), taken: 100 });
  });

  test.each([
    ['`view` returns null', { view: () => null }, 'must return a plain object'],
    ['`view` returns an array', { view: () => [] }, 'must return a plain object'],
    ['the view has `toJSON`', { view: () => ({ toJSON: () => 0 }) }, 'without `toJSON`'],
    ['a shared field is a Set', { shared: ['set'] }, '"set" is a Set'],
  ])('nothing is shown, and the cause is logged, if %s', async (_, rules, cause) => {
    const { page, read, errors } = await open(rules);
    expect([(await page('ann')).getSnapshot().status, await read('ann')]).toEqual([
      'unavailable',
      undefined,
    ]);
    expect(errors[0]).toContain(cause);
  });
});

test.each([['list'], [null], [true], [[1]], [Array(1)], [{ list: true }]])(
  '`expose` refuses `shared: %j`',
  async (shared) => {
    const opened = openHall(machine, { shared });
    await expect(opened).rejects.toThrow(InvalidWebOptionError);
    await expect(opened).rejects.toThrow('`shared` must be an array with names of fields');
  },
);

test('the rows of a shared field are read neither for a further viewer, nor when they have only shifted', () => {
  let reads = 0;
  const rows = seats(101).map(({ id, label }) => ({
    label,
    get id() {
      reads += 1;
      return id;
    },
  }));
  const viewOf = (list: unknown) => ({
    context: new CombinedContext(sharedFieldsOf({ board: { list } }, ['board']), {}),
  });
  const first = viewOf(rows.slice(0, 100));
  const [tree, json] = [treeOf(first), jsonOf(first)];
  reads = 0;
  expect([serialized(treeOf(first, tree)), jsonOf(first), reads]).toEqual([json, json, 0]);
  const next = serialized(treeOf(viewOf(rows.slice(1)), tree));
  expect([JSON.parse(next).context.board.list, reads]).toEqual([seats(101).slice(1), 1]);
});

describe('a view of a large room without `shared`', () => {
  const kept = new WeakMap<List, List>();
  test.each<[string, (list: List, at: number) => unknown]>([
    ['by modifying its context', (list, at) => list.splice(at, 1)],
    ['in a structured clone', (list, at) => structuredClone(list).splice(at, 1)],
    ['only when it is serialized', (list, at) => ({ toJSON: () => list.splice(at, 1) })],
    [
      'through a cache',
      (list, at) => kept.get(list) ?? kept.set(list, list.slice(at, at + 1)).get(list),
    ],
  ])('may begin to hide rows that it has passed on, %s', async (_, own) => {
    const view = ({ caller, context: { ticks, list } }: Facts) =>
      ticks < 3 ? list : own(list, Number(caller.id));
    const { page, tick } = await openHall(machine, { view });
    const pages = [await page('0'), await page('1')];
    await tick(4);
    expect(pages.map((each) => each.view())).toEqual(seats(2).map((seat) => [seat]));
  });

  test('runs for each page even if it ignores the caller, and may return an earlier context', async () => {
    let runs = 0;
    let earlier: Facts['context'] | undefined;
    const view = ({ context }: Facts) => {
      if (context.ticks === 2) earlier = context;
      return { run: ++runs, rows: earlier?.list.length };
    };
    const shrinking = ticking(
      () => ({ list: seats() }),
      ({ list }) => void list.pop(),
    );
    const { page, tick } = await openHall(shrinking, { view });
    const pages = [await page('ann'), await page('bob')];
    await tick(4);
    expect(pages.map((each) => each.view())).toEqual([
      { run: 9, rows: 98 },
      { run: 10, rows: 98 },
    ]);
  });
});

test('a name in `shared` that the context lacks causes one warning, which names it', async () => {
  const warned = vi.spyOn(process, 'emitWarning');
  onTestFinished(() => warned.mockRestore());
  const { page, tick } = await openHall(
    ticking(() => ({})),
    { shared: ['ticks', 'storkes'] },
  );
  await page('ann');
  await tick(2);
  expect(warned.mock.calls).toEqual([
    [
      expect.stringContaining('of "halls" lists "storkes"'),
      { code: 'CHARTMESH_WEB_MISSING_FIELD' },
    ],
  ]);
});

test('an older view does not keep the value of its shared field in memory', () => {
  const viewOf = (length: number) => ({ rows: new SharedField(seats(length)) });
  const older = treeOf(viewOf(100));
  const newer = treeOf(viewOf(101), older);
  expect([...older.parts, ...newer.parts]).toMatchObject([
    { source: undefined },
    { source: { length: 101 } },
  ]);
});
