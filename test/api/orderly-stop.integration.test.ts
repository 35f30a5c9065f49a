import { describe, expect, it } from 'vitest';
import { setup } from 'xstate';
import { defineKind, entities } from '../../src/durable/index.ts';
import { spawnServer, stop } from './orderly-stop.fixtures.ts';
import { services } from './services.ts';

describe('`stop` on a node that serves entities', () => {
  it('lets the `terminate` callback of a server create entities on the node that has taken over', async () => {
    const { sim } = await services({ nodes: 2 });
    const kind = defineKind({ name: 'saves', machine: setup({}).createMachine({}) });
    const serve = (name: string) => entities(sim.node(name).cluster, kind, { store: sim.store });
    const [there, here] = [serve('n1'), serve('n2')];
    await sim.advance(3_000);
    const keys = [...'abcdef'];
    await spawnServer(sim, () => Promise.all(keys.map((key) => here.create(key))));
    await sim.settle(stop(sim));
    expect(await sim.settle(there.count())).toBe(6);
  });
});
