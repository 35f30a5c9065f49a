// Starts an API process and three workers: `npm run workers`. This file stands for the hosting
// platform. docs/entities/workers.md walks through the service.
import { createInterface } from 'node:readline';
import { Instance } from '../services/platform/instance.ts';
import { bill, outage, providerUrl, requests, throttle } from './provider.ts';

const USAGE = 'type import, stop, start, outage, throttle, requests or bill, or press Ctrl+C';
const { PORT = '8000' } = process.env;
const origin = `http://127.0.0.1:${PORT}`;
const launch = (file: string, name: string) =>
  new Instance(new URL(file, import.meta.url), name, { PORT, PROVIDER_URL: providerUrl });

const api = launch('api.ts', 'api');
let workers: readonly Instance[] = [];
let albums = 0;
let isExiting = false;

async function importAlbum(): Promise<void> {
  albums += 1;
  const response = await fetch(`${origin}/albums/album${albums}`, { method: 'POST' });
  console.log(`album${albums}: ${response.status} ${await response.text()}`);
}

async function start(): Promise<void> {
  if (workers.length === 0 && !isExiting)
    workers = [1, 2, 3].map((number) => launch('worker.ts', `worker-${number}`));
  await Promise.all(workers.map(({ ready }) => ready));
  console.log('the workers are running');
}

async function stop(): Promise<void> {
  await Promise.all(workers.map((worker) => worker.stop()));
  workers = [];
  console.log('the workers have stopped');
}

async function exit(code: number): Promise<void> {
  if (isExiting) return;
  isExiting = true;
  await Promise.all([stop(), api.stop()]);
  process.exit(code);
}

const commands = new Map(
  Object.entries({ import: importAlbum, start, stop, outage, throttle, requests, bill }),
);
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => void exit(0));

try {
  await api.ready;
  await importAlbum();
  await start();
  console.log(`open ${origin}/ops\n${USAGE}`);
  for await (const line of createInterface(process.stdin)) {
    const command = commands.get(line.trim());
    if (command) await command();
    else console.log(USAGE);
  }
} catch (error) {
  if (!isExiting) console.error(String(error));
  await exit(1);
}
