/** The three nodes of the shop in docs/production/commands.md, each a process. */
import { fileURLToPath } from 'node:url';
import type pg from 'pg';
import { freePort } from '../../support/free-port.ts';
import { Program } from '../../support/program.ts';

const NODE = fileURLToPath(new URL('shop-node.mjs', import.meta.url));
const CHARTMESH_SECRET = 'a secret of more than sixteen bytes';

export class ShopProcesses {
  readonly ports: number[] = [];
  readonly ids: string[] = [];
  readonly #nodes: Program[] = [];

  /**
   * `postgres` is the server that stores the orders. Without it, the node `web` keeps them in
   * memory.
   */
  static async start(postgres?: pg.ClientConfig): Promise<ShopProcesses> {
    const shop = new ShopProcesses();
    const store = postgres ? { SHOP_POSTGRES: JSON.stringify(postgres) } : {};
    const env = { ...process.env, CHARTMESH_SECRET, ...store };
    for (const name of ['web', 'stock', 'jobs']) {
      const port = await freePort();
      const seeds = shop.ports.slice(0, 1).map((first) => `127.0.0.1:${first}`);
      const node = new Program([NODE, name, String(port), ...seeds], { env });
      shop.#nodes.push(node);
      shop.ports.push(port);
      const [, id = ''] = await node.until(/started (\S+)/);
      shop.ids.push(id);
    }
    return shop;
  }

  /** The environment variables with which the program `chartmesh` connects to this shop. */
  get env() {
    return { CHARTMESH_SEEDS: `127.0.0.1:${this.ports[0]}`, CHARTMESH_SECRET };
  }

  stop(): void {
    for (const node of this.#nodes) node.dispose();
  }
}
