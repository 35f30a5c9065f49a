/**
 * The types of lists. Each marked line must not compile, and all others must. Nothing here runs.
 */
import { Cluster } from 'chartmesh';
import { defineKind, entities } from 'chartmesh/durable';
import { createMachine, fromTransition, setup } from 'xstate';

type IsSame<A, B> =
  (<T>() => T extends A ? 1 : 2) extends <T>() => T extends B ? 1 : 2 ? true : false;
declare function typeOf<T>(value: T): {
  is<A>(...wrong: IsSame<A, T> extends true ? [] : [0]): void;
};

interface Loan {
  readonly reader: string;
  readonly days: number;
  readonly note?: string;
  readonly books: Record<string, number>;
}

const base = setup({ types: { context: {} as Loan } });
const context = { reader: '', days: 0, books: {} };
const loan = base.createMachine({
  context,
  initial: 'lent',
  states: { lent: { initial: 'new', states: { new: {}, overdue: {} } }, back: {} },
});
const loanKind = defineKind({
  name: 'loans',
  machine: loan,
  index: {
    reader: ({ context }) => context.reader,
    days: ({ context }) => context.days,
    isLong: ({ context }) => context.days > 30,
    note: ({ context }) => context.note ?? null,
  },
});
const loans = entities(Cluster, loanKind);

const page = await loans.list({ in: ['lent.overdue', 'back'], after: undefined, limit: 5 });
const first = page.at(0);
typeOf(first?.context).is<Loan | undefined>();
typeOf(first?.since).is<Date | undefined>();
typeOf(first?.revision).is<number | undefined>();
typeOf(await loans.count({ where: { days: 2, isLong: true, note: null } })).is<number>();
// @ts-expect-error the machine has no such state
loans.list({ in: 'lend' });
// @ts-expect-error an inner state is named with its parent
loans.list({ in: 'overdue' });
// @ts-expect-error the context has this field, but the index does not
loans.list({ where: { books: 1 } });
// @ts-expect-error this index has numbers
loans.count({ where: { days: '2' } });
// @ts-expect-error a count has no pages
loans.count({ limit: 5 });
// @ts-expect-error unreadable entities count as halted
loans.count({ status: 'unreadable' });

const renamed = base.createMachine({ context, initial: 'out', states: { out: {}, back: {} } });
const next = entities(Cluster, defineKind({ name: 'loans', machine: renamed, version: 2 }));
next.count({ in: 'out' });
// @ts-expect-error version 2 has another name for the state
next.count({ in: 'lent' });
// @ts-expect-error this kind has no index
next.list({ where: { reader: 'ada' } });

// @ts-expect-error the context has no such field
defineKind({ name: 'loans', machine: loan, index: { mail: ({ context }) => context.mail } });
// @ts-expect-error an index holds no object
defineKind({ name: 'loans', machine: loan, index: { books: ({ context }) => context.books } });
// @ts-expect-error a missing value is null
defineKind({ name: 'loans', machine: loan, index: { note: ({ context }) => context.note } });

const asker = entities<typeof loanKind>(Cluster, { name: 'loans' });
asker.list({ where: { reader: 'ada' } });
// @ts-expect-error a node that only sends requests has the types, too
asker.list({ where: { writer: 'ada' } });

const untyped = createMachine({ initial: 'on', states: { on: {} } });
entities(Cluster, defineKind({ name: 'lamps', machine: untyped })).list({ in: 'on' });
const sum = fromTransition((n: number, event: { type: 'add'; n: number }) => n + event.n, 0);
const sums = defineKind({ name: 'sums', machine: sum, index: { n: ({ context }) => context } });
entities(Cluster, sums).count({ where: { n: 3 } });
