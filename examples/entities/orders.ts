// A state chart for each order, stored in a SQLite file. The service is killed while a bank is
// asked for money and a parcel waits for its delivery; the next process goes on with both.
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { createCluster, type MessageOf, type Ref } from 'chartmesh';
import { defineKind, entities, sqliteStore } from 'chartmesh/durable';
import { step } from 'chartmesh/machine';
import { firstValueFrom, lastValueFrom, map, ReplaySubject, Subject, tap } from 'rxjs';
import { setup } from 'xstate';
import { freePort } from '../support/free-port.ts';

interface Payment {
  readonly key: string;
  readonly cents: number;
}

type Bank = Ref<MessageOf<(payment: Payment) => Promise<string>>>;

/** References are stored like other data, and lead to the same actor afterwards. */
interface Bill {
  readonly bank: Bank;
  readonly cents: number;
}

const DELIVERY_MS = 2_500;

// This program starts itself again as the service, with the file of the store and a port.
const [givenFile, port = await freePort()] = process.argv.slice(2);
const isService = givenFile !== undefined;
const file = givenFile ?? join(mkdtempSync(join(tmpdir(), 'orders-')), 'orders.db');
const cluster = createCluster();

const order = setup({
  types: { context: {} as Bill, input: {} as Bill },
  delays: { delivery: DELIVERY_MS },
  actors: {
    // After a crash this starts again with the same key, so that the bank takes the money once.
    charge: step<unknown, Bill>(async ({ input: { bank, cents }, key, signal }) =>
      bank.ask({ key, cents }, { signal }),
    ),
  },
}).createMachine({
  context: ({ input }) => input,
  initial: 'placed',
  states: {
    placed: {
      type: 'parallel',
      states: {
        money: {
          initial: 'asked',
          states: {
            asked: {
              invoke: {
                id: 'charge',
                src: 'charge',
                input: ({ context }) => context,
                onDone: 'paid',
              },
            },
            paid: { type: 'final' },
          },
        },
        parcel: {
          initial: 'waiting',
          states: {
            waiting: { after: { delivery: 'delivered' } },
            delivered: { type: 'final' },
          },
        },
      },
      onDone: 'complete',
    },
    complete: { type: 'final' },
  },
});

const orderKind = defineKind({ name: 'orders', machine: order });

try {
  // The nodes find each other through the store.
  await cluster.start({
    nodeName: isService ? 'service' : 'shop',
    port: Number(port),
    store: sqliteStore(file),
  });
  await (isService ? serve() : useIt());
} finally {
  await cluster.stop();
  if (!isService) rmSync(dirname(file), { recursive: true });
}

/** Serves orders until the parent process disconnects. */
async function serve(): Promise<void> {
  await entities(cluster, orderKind).started;
  process.send?.('started');
  await once(process, 'disconnect');
}

async function useIt(): Promise<void> {
  // With the port of the dead process the next one takes over at once, else after some seconds.
  const args = [file, `${await freePort()}`];
  const start = async () => {
    const service = fork(fileURLToPath(import.meta.url), args);
    await once(service, 'message');
    return service;
  };

  const asked$ = new Subject<void>();
  const open$ = new ReplaySubject<void>(1);
  const payments = new Map<string, number>();
  cluster.actors.behaviors.register('bank', async ({ key, cents }: Payment) => {
    console.log(`the bank is asked for ${cents} cents, with the key ${key}`);
    asked$.next();
    await firstValueFrom(open$);
    payments.set(key, cents);
    return 'taken';
  });
  const bank: Bank = await cluster.actors.spawn('bank');

  const first = await start();
  // This node gives only the name of the kind, so it asks and does not serve.
  const orders = entities<typeof orderKind>(cluster, { name: 'orders' });
  const asked = firstValueFrom(asked$);
  const tea = await orders.create('o-17', { bank, cents: 420 });
  const placedAtMs = Date.now();
  const states$ = tea.snapshots$.pipe(
    map(({ value }) => JSON.stringify(value)),
    tap((state) => console.log(`order o-17 is ${state}`)),
  );
  await asked;
  await firstValueFrom(states$);
  first.kill('SIGKILL');
  await once(first, 'exit');
  console.log('the service was killed');

  const second = await start();
  console.log('a new process serves the orders, and the bank opens');
  open$.next();
  await lastValueFrom(states$);
  const seconds = (Date.now() - placedAtMs) / 1_000;
  console.log(
    `the order took ${seconds.toFixed(1)} s, its delivery alone ${DELIVERY_MS / 1_000} s`,
  );
  console.log(`the bank has taken ${[...payments.values()].join(' and ')} cents`);
  second.disconnect();
  await once(second, 'exit');
}
