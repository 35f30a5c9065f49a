import { expect, test } from 'vitest';
import { timeNow } from '../../support/journal.ts';
import { waitForMesh } from '../../support/mesh.ts';
import { Lab, PORT } from '../../support/network-lab.ts';
import { expectVerdicts } from './contract.ts';
import { exactly, speedGoal } from './figures.ts';
import { describeNetworks, isChange, meshOn, QUICK, T } from './networks.ts';

const UP_MS = 500;

async function labOf(size: number, meshed: number) {
  const lab = await Lab.open(size);
  const { nodes } = await meshOn(lab, QUICK, meshed);
  const host = (index: number) => {
    const found = lab.hosts[index];
    if (!found) throw new Error(`there is no host ${index}`);
    return found;
  };
  const node = (index: number) => {
    const found = nodes[index];
    if (!found) throw new Error(`there is no node ${index}`);
    return found;
  };
  return { lab, host, node, seeds: [`${host(0).address}:${PORT}`] };
}

describeNetworks('a node that was killed', () => {
  test('is reported up when it restarts under the same name on another port, and its old id is reported down', async () => {
    const { lab, host, node, seeds } = await labOf(3, 3);
    const others = [node(0), node(1)];
    const old = node(2);
    const killedAt = old.kill();
    const again = await lab.start(host(2), { nodeName: 'n3', port: PORT + 1, seeds, ...QUICK });
    const ups = others.map(({ journal }) => journal.waitForUp(again.id, 5_000));
    const downs = others.map(({ journal }) => journal.waitForDown(old.id, 5_000));
    const upAt = Math.max(...(await Promise.all(ups)).map(({ at }) => at));
    const downAt = Math.max(...(await Promise.all(downs)).map(({ at }) => at));
    speedGoal('restart on a new port: new node up', UP_MS, upAt - again.started.calledAt);
    speedGoal('restart on a new port: old node down', 100, downAt - killedAt);
    for (const { journal } of others) {
      expect(journal.downs().map(({ nodeId }) => nodeId)).toEqual([old.id]);
    }
  });

  test('is reported up when it restarts under the same name on another host, even while the old host is unreachable', async () => {
    const { lab, host, node, seeds } = await labOf(4, 3);
    const others = [node(0), node(1)];
    const old = node(2);
    lab.dropAll(host(2));
    const again = await lab.start(host(3), { nodeName: 'n3', seeds, ...QUICK });
    const ups = others.map(({ journal }) => journal.waitForUp(again.id, 5_000));
    const upAt = Math.max(...(await Promise.all(ups)).map(({ at }) => at));
    speedGoal('restart on a new machine: new node up', UP_MS, upAt - again.started.calledAt);
    const downs = others.map(async (observer) => ({
      observer,
      down: await observer.journal.waitForDown(old.id, 5_000),
    }));
    expectVerdicts(
      'restart on a new machine: old node down after its last record',
      await Promise.all(downs),
    );
  });
});

describeNetworks('a network address', () => {
  test('that drops all packets is reported as a wrong advertised address', async () => {
    const { lab, host, node, seeds } = await labOf(3, 1);
    // A host has this address, and its firewall drops packets silently.
    lab.dropAll(host(2));
    const advertised = `${host(2).address}:${PORT}`;
    const lost = await lab.start(host(1), {
      nodeName: 'n2',
      advertiseHost: host(2).address,
      seeds,
      ...QUICK,
    });
    await waitForMesh([node(0), lost], 5_000);
    const joinedAt = timeNow();
    const told = await Promise.all(
      [node(0), lost].map(({ journal }) => journal.waitForEvent('address.unreachable', 10_000)),
    );
    speedGoal('wrong advertised address: told on both sides', 5_000, timeNow() - joinedAt);
    const both = {
      advertised,
      observed: expect.stringMatching(new RegExp(`^${host(1).address}:`)),
      failure: 'timeout',
    };
    expect(told).toEqual([both, both].map((event) => expect.objectContaining(event)));
  });

  test('to which the host name of a seed resolves is looked up again at the next dial, so a change is followed', async () => {
    const lab = await Lab.open(3);
    const [one, two, joining] = lab.hosts;
    if (!one || !two || !joining) throw new Error('there are three');
    joining.names.write({ 'seed.test': one.address });
    const first = await lab.start(one, { nodeName: 'one', ...QUICK });
    const second = await lab.start(two, { nodeName: 'two', ...QUICK });
    const joiner = await lab.start(joining, {
      nodeName: 'joiner',
      seeds: [`seed.test:${PORT}`],
      ...QUICK,
    });
    await waitForMesh([first, joiner], 5_000);
    expect(await joiner.getNodes()).toHaveLength(1);

    joining.names.write({ 'seed.test': two.address });
    const killedAt = first.kill();
    const up = await joiner.journal.waitForUp(second.id, 5_000);
    // One backoff delay, and the dial.
    const limitMs = QUICK.reconnectMaxDelayMs + 100;
    speedGoal('seed name with a new target: node there up', limitMs, up.at - killedAt);
  });

  test('that has come to lead to a different member is refused with `wrong_peer`, and that member is unaffected', async () => {
    const { lab, host, node } = await labOf(3, 3);
    const [a, wanted, wrong] = [node(0), node(1), node(2)];
    const marks = [a.journal.mark, wrong.journal.mark];
    wanted.kill();
    lab.redirect(host(0), host(1), host(2));
    const refusal = await a.journal.waitForEvent('peer.refused', 5_000, { from: marks[0] ?? 0 });
    expect(refusal).toMatchObject({ direction: 'outbound', reason: 'wrong_peer' });
    await expect(a.connect(wanted.id)).rejects.toMatchObject({ reason: 'wrong_peer' });
    await Promise.all([a, wrong].map(({ journal }) => journal.never(isChange, 'change', 2 * T)));
    const changes = [a, wrong].flatMap(({ journal }, index) =>
      journal.all(isChange, marks[index]).filter(({ nodeId }) => nodeId !== wanted.id),
    );
    exactly('address that leads to another member: changes of anybody else', 0, changes.length);
  });
});
