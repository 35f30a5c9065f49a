/** Nodes that are configured with only a store. Each network namespace stands for a container. */
import { describe, expect, onTestFinished, test } from 'vitest';
import { Lab } from '../../support/network-lab.ts';
import { ip, run } from '../../support/network-namespace.ts';
import { describePostgres, PostgresServer } from '../../support/postgres-server.ts';
import { newFile } from '../../support/sqlite.ts';
import { StoreNode } from '../../support/store-node.ts';
import { describeNetworks } from './networks.ts';

const IPV6_SWITCH = '/proc/sys/net/ipv6/conf/eth0/disable_ipv6';

async function containers(count: number): Promise<readonly string[]> {
  return (await Lab.open(count)).hosts.map(({ namespace }) => namespace);
}

function listeners(namespace = ''): readonly string[] {
  const lines = run('ip', ['netns', 'exec', namespace, 'ss', '-tlnH']).trim().split('\n');
  return lines.map((line) => line.split(/\s+/)[3] ?? '').sort();
}

describeNetworks('nodes with a store and default addresses', () => {
  describe('on SQLite', () => {
    test('listen on loopback, and do not join another application’s node that has taken the port of a killed peer', async () => {
      const [machine] = await containers(1);
      const store = newFile();
      const nodes = [new StoreNode({ store }, machine), new StoreNode({ store }, machine)];
      await Promise.all(nodes.map((node) => Promise.all([node.started(), node.until(/peers 1/)])));
      expect(listeners(machine)).toEqual(['127.0.0.1:4369', '127.0.0.1:4370']);
      const [first, second] = nodes[0]?.stdout.includes(':4369 ') ? nodes : nodes.toReversed();
      first?.child.kill('SIGKILL');
      await first?.exit();
      const stranger = new StoreNode({ store: newFile() }, machine);
      expect(await stranger.started()).toMatch(/^node@127.0.0.1:4369 /);
      const third = new StoreNode({ store }, machine);
      expect(await third.started()).toMatch(/^node@127.0.0.1:4371 /);
      expect([await third.add(), await second?.add(), await stranger.add()]).toEqual([
        '1 null',
        '2 null',
        '1 null',
      ]);
      expect(stranger.stdout).not.toContain('peers 1');
      expect(`${stranger.stderr}${second?.stderr}${third.stderr}`).not.toContain('CHARTMESH');
    });
  });

  describePostgres('on PostgreSQL', () => {
    async function database(): Promise<string> {
      const server = await PostgresServer.start();
      onTestFinished(() => server.stop());
      return `postgres://test@/postgres?host=${server.options.host}`;
    }

    test('without a `clusterSecret`, the second container stays isolated and logs that it needs one, and the first keeps serving', async () => {
      const [store, [one, two]] = await Promise.all([database(), containers(2)]);
      const first = new StoreNode({ store }, one);
      await first.started();
      expect(await first.add()).toBe('1 null');
      const second = new StoreNode({ store }, two);
      expect(await second.started()).toBe('node@127.0.0.1:4369 alone');
      expect(listeners(two)).toEqual(['127.0.0.1:4369']);
      await expect.poll(() => second.stderr).toContain('give all nodes the same clusterSecret');
      expect([await first.add(), first.stderr]).toEqual(['2 null', '']);
      first.child.kill('SIGTERM');
      expect(await first.exit()).toBe(0);
      await expect.poll(() => second.add()).toBe('3 null');
    });

    test('with a secret the containers form one cluster if they share only IPv6', async () => {
      const [store, machines] = await Promise.all([database(), containers(2)]);
      for (const [at, machine] of machines.entries()) {
        // The IPv4 address of the other container leads to a device that never answers.
        const ipv4 = ['link add nat type veth peer name sink', 'link set nat arp off up'];
        ipv4.push('link set sink up', `addr add 198.51.100.${at + 1}/24 dev nat`);
        ip(['addr flush dev eth0', ...ipv4, 'route add default dev nat'], machine);
        run('ip', ['netns', 'exec', machine, 'sh', '-c', `echo 0 > ${IPV6_SWITCH}`]);
        ip([`addr add fd00::${at + 1}/64 dev eth0 nodad`], machine);
      }
      const clusterSecret = 'the secret of the whole shop';
      const nodes = machines.map((machine) => new StoreNode({ store, clusterSecret }, machine));
      await Promise.all(nodes.map((node) => node.until(/peers 1/)));
      expect(await nodes[1]?.started()).toMatch(/^node@198.51.100.2:4369 /);
      for (const [at, node] of nodes.entries()) expect(await node.add()).toBe(`${at + 1} null`);
      expect(nodes.map(({ stderr }) => stderr)).toEqual(['', '']);
    });

    test("with a secret and `links: 'store'` the containers form one cluster although no packet passes between them", async () => {
      const [store, lab] = await Promise.all([database(), Lab.open(2)]);
      for (const host of lab.hosts) lab.dropAll(host);
      const options = {
        store,
        clusterSecret: 'the secret of the whole shop',
        links: 'store' as const,
      };
      const nodes = lab.hosts.map(({ namespace }) => new StoreNode(options, namespace));
      await Promise.all(nodes.map((node) => node.until(/peers 1/)));
      for (const [at, node] of nodes.entries()) expect(await node.add()).toBe(`${at + 1} null`);
    });

    test('with a secret the containers form one cluster', async () => {
      const [store, machines] = await Promise.all([database(), containers(3)]);
      for (const machine of machines) ip(['route add default dev eth0'], machine);
      const clusterSecret = 'the secret of the whole shop';
      const nodes = machines.map((machine) => new StoreNode({ store, clusterSecret }, machine));
      await Promise.all(nodes.map((node) => node.until(/peers 2/)));
      const ids = await Promise.all(nodes.map((node) => node.started()));
      expect(ids.map((id) => id?.split(' ')[0])).toEqual([
        'node@192.0.2.1:4369',
        'node@192.0.2.2:4369',
        'node@192.0.2.3:4369',
      ]);
      for (const [at, node] of nodes.entries()) expect(await node.add()).toBe(`${at + 1} null`);
    });
  });
});
