/** The tests that every store must pass for `list` and `count`. */
import { describe, expect, test } from 'vitest';
import { indexChanges } from '../../../src/durable/entity/kind/indexed-fields.ts';
import type {
  LeaseId,
  RecordColumns,
  StoreSession,
  WriteRequest,
} from '../../../src/durable/store/entity-store.ts';
import type { Search, ValueSearch } from '../../../src/durable/store/search.ts';

const KIND = 'orders';
const LIFE = 7;
const ANN = { field: 'customer', value: '"ann"' };
const of = (customer: string) => ({ '*': 'customer', customer: JSON.stringify(customer) });
const OLD = { status: null, born: null, revision: null };

const ALL: Search = {
  kind: KIND,
  along: 'keys',
  after: '',
  steps: 99,
  limit: 99,
  skippedStates: [],
  skippedSorts: [],
  fields: [],
  status: null,
  before: null,
};

type NewRecord = (life: LeaseId, key: string, changes?: Partial<WriteRequest>) => WriteRequest;

export function searchContract(session: () => Promise<StoreSession>, newRecord: NewRecord): void {
  async function shop() {
    const store = await session();
    await store.join(LIFE, 'a', [{ kind: KIND, version: 1 }], 4);
    await store.claim(LIFE, await store.shards());
    const last = new Map<string, WriteRequest>();
    const put = async (key: string, changes: Partial<RecordColumns>, more = {}) => {
      const old = last.get(key);
      const record = newRecord(LIFE, key, { was: old?.tag ?? null });
      const columns = { ...record.columns, ...changes };
      const request = { ...record, columns, index: indexChanges(old?.columns, columns), ...more };
      const isStored = await store.write(request);
      if (isStored) last.set(key, request);
      return isStored;
    };
    const keys = async (search: Partial<Search>) =>
      (await store.find({ ...ALL, ...search })).keys.map(({ key }) => key);
    return { store, put, keys };
  }

  describe('searches', () => {
    test('return keys in the order of their UTF-8 bytes, along each index', async () => {
      const { put, keys } = await shop();
      const order = ['10', '9', 'B', 'a', "o'; --", 'é', '\uFFFD', '😀'];
      for (const [at, key] of [...order].reverse().entries()) {
        await put(key, { since: at, halted: 'a bug', fields: of('ann') });
      }
      for (const along of ['keys', 'states', 'halted', ANN] as const) {
        expect(await keys({ along })).toEqual(order);
        expect(await keys({ along, after: 'é', limit: 1 })).toEqual(['\uFFFD']);
        expect(await keys({ along, descending: true })).toEqual([...order].reverse());
        expect(await keys({ along, descending: true, after: 'B', limit: 1 })).toEqual(['9']);
      }
    });

    test('count the latest entities of a state by minute', async () => {
      const { store, put } = await shop();
      for (const since of [59_999, 60_000, 119_999, 120_000, 300_000])
        await put(`k${since}`, { state: 'sent', since });
      await put('other', { state: 'lost', since: 120_000 });
      const counts = async (limit: number) => {
        const search = { order: 'minute', kind: KIND, state: 'sent', from: 60_000, limit } as const;
        return (await store.find(search)).minutes?.map(({ minute, count }) => `${minute}:${count}`);
      };
      expect(await counts(9)).toEqual(['5:1', '2:1', '1:2']);
      expect(await counts(3)).toEqual(['5:1', '2:1', '1:1']);
    });

    test('stop a descending scan at its step limit, and return the key reached', async () => {
      const { store, put } = await shop();
      for (const key of 'abcd') await put(key, { fields: of('ann') });
      for (const along of ['keys', ANN] as const) {
        const found = await store.find({ ...ALL, along, descending: true, after: 'd', steps: 2 });
        expect(found).toMatchObject({ keys: [{ key: 'c' }, { key: 'b' }], reached: 'b' });
      }
    });

    test('scan a field by value and key, and mark the entries that do not match', async () => {
      const { store, put } = await shop();
      for (const [key, total] of Object.entries({ a: '3', '😀': '2', '\uFFFD': '2', d: '1' })) {
        await put(key, { fields: { '*': 'total/', 'total/': total }, state: `in-${key}` });
      }
      const scan = async (changes: Partial<ValueSearch>) => {
        const range = { descending: false, after: { value: '1', key: '' }, end: '4' };
        const search = { ...ALL, order: 'value', field: 'total/', ...range, ...changes } as const;
        const { entries = [] } = await store.find(search);
        return entries
          .map(({ value, key, bytes }) => `${value}${key}${bytes ? '' : '-'}`)
          .join(' ');
      };
      expect(await scan({})).toBe('1d 2\uFFFD 2😀 3a');
      expect(await scan({ steps: 2, skippedStates: ['in-d'] })).toBe('1d- 2\uFFFD');
      expect(await scan({ after: { value: '2', key: '\uFFFD' }, end: '3' })).toBe('2😀');
      const down = { descending: true, after: { value: '2', key: '😀' } };
      expect(await scan({ ...down, end: '1' })).toBe('2\uFFFD 1d');
      expect(await scan({ ...down, end: '2' })).toBe('2\uFFFD');
    });

    test('apply the same conditions along each index', async () => {
      const { store, put, keys } = await shop();
      const fields = of('ann');
      await put('a', { fields, since: 5 });
      await put('b', { fields, state: 'paid', status: 'done', version: 2 });
      await put('c', { fields, state: '{"open":"late"}', status: 'unreadable', halted: 'why' });
      await put('d', { fields, state: 'paid', ...OLD });
      await put('e', { fields: of('bob') });
      await put('f', {}, { body: null });
      for (const along of ['keys', 'states', ANN] as const) {
        const ofAnn = (more: Partial<Search>) => keys({ along, fields: [ANN], ...more });
        expect(await ofAnn({})).toEqual(['a', 'b', 'c', 'd']);
        expect(await ofAnn({ skippedStates: ['paid', '{"open":"late"}'] })).toEqual(['a']);
        expect(await ofAnn({ skippedSorts: ['2:paid', '1-open'] })).toEqual(['a', 'c', 'd']);
        expect(await ofAnn({ skippedSorts: ['1-paid'] })).toEqual(['a', 'b', 'c']);
        expect(await ofAnn({ status: 'active' })).toEqual(['a', 'd']);
        expect(await ofAnn({ status: 'done' })).toEqual(['b', 'd']);
        expect(await ofAnn({ status: 'halted' })).toEqual(['c']);
        expect([await ofAnn({ before: 5 }), await ofAnn({ before: 6 })]).toEqual([[], ['a']]);
      }
      const { totals } = await store.find({ ...ALL, limit: null, status: 'active' });
      expect([...totals].sort((x, y) => x.count - y.count)).toEqual([
        { state: 'paid', version: 1, isOld: true, count: 1 },
        { state: 'open', version: 1, isOld: false, count: 2 },
      ]);
    });

    test('stop at their step limit, and return the key reached', async () => {
      const { store, put } = await shop();
      for (const key of 'abcde') await put(key, { since: key === 'b' ? 1 : 9, fields: of('ann') });
      const b = { key: 'b', bytes: 5 };
      for (const along of ['keys', ANN] as const) {
        const search = { ...ALL, along, steps: 3, before: 2 };
        expect(await store.find(search)).toEqual({ keys: [b], totals: [], reached: 'c' });
        expect(await store.find({ ...search, after: 'c' })).toMatchObject({ reached: null });
      }
      const whole = { ...ALL, along: 'states', after: 'a', steps: 5 } as const;
      expect(await store.find(whole)).toEqual({ keys: [], totals: [], reached: 'a' });
      expect(await store.find({ ...whole, before: 2 })).toMatchObject({ keys: [b], reached: null });
    });

    test('index the fields of stored writes, but not of refused ones', async () => {
      const { store, put, keys } = await shop();
      const odd = of('"\\\0\uD800 %_😀');
      await put('a', { fields: of('ann') });
      expect(await put('a', { fields: odd }, { was: 1 })).toBe(false);
      expect(await put('b', { fields: of('ann') }, { life: 8 })).toBe(false);
      await put('b', {});
      expect(await keys({ along: ANN })).toEqual(['a']);
      await put('a', { fields: odd });
      const along = { field: 'customer', value: odd.customer };
      expect(await keys({ along: ANN })).toEqual([]);
      expect(await keys({ along, fields: [along] })).toEqual(['a']);
      const name = { kind: KIND, key: 'a', shard: 3, life: LIFE, was: null };
      expect((await store.read(name)).columns?.fields).toEqual(odd);
      await put('a', {});
      expect(await keys({ along })).toEqual([]);
      expect((await store.read(name)).columns?.fields).toBeUndefined();
    });

    test('scan the shapes of records, that is their versions and index names', async () => {
      const { store, put } = await shop();
      await put('a', { fields: of('ann'), version: 2 });
      await put('b', { fields: of('bob'), version: 2 });
      await put('c', { version: 9 }, { body: null });
      await put('d', OLD);
      await put('e', {});
      expect(await store.scanShapes(KIND, '', 3)).toEqual({
        shapes: [{ shape: '2:customer', key: 'a' }],
        reached: 'c',
      });
      const { shapes, reached } = await store.scanShapes(KIND, 'c', 3);
      const texts = shapes.map(({ shape, key }) => `${key} ${shape}`).sort();
      expect([texts, reached]).toEqual([['d 1-', 'e 1:'], null]);
    });

    test('drop the notes of departed writers of a record shape once a current writer notes that shape', async () => {
      const { store, put } = await shop();
      expect(await store.shapes('others')).toEqual({ notes: [], isOpen: true });
      await put('a', {}, { notesShape: true });
      await put('a', { version: 2 }, { notesShape: true, was: 1 });
      const note = { shape: '1:', writer: '7', isGone: false };
      expect(await store.shapes(KIND)).toEqual({ notes: [note], isOpen: false });
      await store.end(LIFE, null);
      // A writer counts as present until another lease owns its shards.
      expect((await store.shapes(KIND)).notes).toEqual([note]);
      await store.join(8, 'b', [{ kind: KIND, version: 1 }], 4);
      await store.claim(8, await store.shards());
      expect((await store.shapes(KIND)).notes).toEqual([{ ...note, isGone: true }]);
      await put('a', {}, { notesShape: true, life: 8 });
      expect((await store.shapes(KIND)).notes).toEqual([{ ...note, writer: '8' }]);
      await store.noteShapes(KIND, [{ shape: '3-', writer: '' }], [{ shape: '1:', writer: '8' }]);
      expect((await store.shapes(KIND)).notes).toEqual([{ shape: '3-', writer: '', isGone: true }]);
    });
  });
}
