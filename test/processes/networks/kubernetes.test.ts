/** Simulates `examples/kubernetes`: each pod is a host of its own. */
import type { ChildProcess, Serializable } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { fork, spawn } from '../../../harness/child-process.mjs';
import { setup as pack } from '../../package/pack.ts';
import { packedTarball } from '../../package/packed.ts';
import { buildContainer, type Container } from '../../support/container.ts';
import { type Host, Lab } from '../../support/network-lab.ts';
import { PostgresServer } from '../../support/postgres-server.ts';
import { exactly, remark } from './figures.ts';
import { describeNetworks } from './networks.ts';

const EXAMPLE = fileURLToPath(new URL('../../../examples/kubernetes', import.meta.url));
const CUSTOMERS = fileURLToPath(new URL('customers.mjs', import.meta.url));
/** The delay with which Kubernetes notifies all its machines that a pod ends. */
const TOLD_MS = 1_000;
const PODS = 3;

const pause = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

const inside = ({ namespace }: Host, program: string) =>
  ['ip', ['netns', 'exec', namespace, program]] as const;

/** The customers and their load balancer, on a host of their own. */
class Customers {
  readonly #process: ChildProcess;
  readonly #answers = new Map<number, (value: unknown) => void>();
  #calls = 0;

  constructor(host: Host) {
    const [execPath, execArgv] = inside(host, process.execPath);
    this.#process = fork(CUSTOMERS, { execPath, execArgv: [...execArgv] });
    this.#process.on('message', (message) => {
      const { number, value } = Object(message);
      this.#answers.get(number)?.(value);
      this.#answers.delete(number);
    });
    onTestFinished(() => void this.#process.kill('SIGKILL'));
  }

  call(command: string, ...args: readonly Serializable[]): Promise<unknown> {
    this.#calls += 1;
    const number = this.#calls;
    return new Promise((resolve) => {
      this.#answers.set(number, resolve);
      this.#process.send({ number, command, args });
    });
  }
}

describeNetworks('a service in Kubernetes', () => {
  let container: Container;
  let server: PostgresServer;
  // No other test of this project needs the tarball, so its global setup does not pack one.
  beforeAll(() => pack());
  beforeAll(async () => {
    container = buildContainer(EXAMPLE, [packedTarball().path]);
    server = await PostgresServer.start();
  }, 300_000);
  afterAll(async () => {
    container?.remove();
    await server?.stop();
  });

  test('a rolling update fails no request', async () => {
    const lab = await Lab.open(2 * PODS + 1);
    const [door, ...machines] = lab.hosts;
    if (!door) throw new Error('there are no hosts');
    const customers = new Customers(door);

    const start = (host: Host) => {
      const [program = '', ...args] = container.command;
      const [command, before] = inside(host, program);
      const pod = spawn(command, [...before, ...args], {
        cwd: container.folder,
        stdio: ['ignore', 'pipe', 'pipe'],
        env: {
          PATH: process.env.PATH,
          POD_NAME: `shop-${host.address.split('.').at(-1)}`,
          POD_IP: host.address,
          CLUSTER_SECRET: 'a secret that Kubernetes keeps',
          DATABASE_URL: `postgres://test@/postgres?host=${server.options.host}`,
        },
      });
      onTestFinished(() => void pod.kill('SIGKILL'));
      const log: string[] = [];
      for (const output of [pod.stdout, pod.stderr])
        output?.on('data', (text) => log.push(`${text}`));
      const exited = once(pod, 'exit');
      const isReady = () => customers.call('ready', host.address);
      const ready = vi.waitFor(async () => expect(await isReady(), log.join('')).toBe(200), 60_000);
      return { host, pod, log, exited, ready };
    };

    let pods = machines.slice(0, PODS).map(start);
    const lead = () =>
      customers.call(
        'lead',
        pods.map(({ host }) => host.address),
      );
    await Promise.all(pods.map(({ ready }) => ready));
    await lead();
    await customers.call('open');
    await pause(1_000);

    const ends: Promise<unknown>[] = [];
    for (const machine of machines.slice(PODS)) {
      const next = start(machine);
      await next.ready;
      const [old, ...rest] = pods;
      if (!old) throw new Error('there is no old pod');
      old.pod.kill('SIGTERM');
      ends.push(
        old.exited.then(([code]) => {
          expect(code, old.log.join('')).toBe(0);
        }),
      );
      await pause(TOLD_MS);
      pods = [...rest, next];
      await lead();
    }
    await Promise.all(ends);
    const { count, failures, slowestMs } = Object(await customers.call('close'));
    remark(
      `A rolling update with ${count} requests; the slowest took ${Math.round(slowestMs)} ms.`,
    );
    expect(failures).toEqual([]);
    expect(count).toBeGreaterThan(1_000);
    exactly('rolling update in Kubernetes: failed requests', 0, failures.length);
    for (const { host, log } of pods) expect(log.join('')).toContain(`@${host.address}:4369 runs`);
  });
});
