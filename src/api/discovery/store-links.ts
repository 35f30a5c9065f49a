/** The network of a node with the option `links`: TCP, plus links through the store. */
import { isStoreAddress, storeAddressOf, uidAt } from '../../membership/address.ts';
import type { Warning } from '../../node/charts/node-config.ts';
import type {
  Dialled,
  Listener,
  ListenHandlers,
  Mailbox,
  Network,
  NodeList,
  Ports,
  Resolver,
  SocketAddress,
} from '../../ports.ts';
import { ExchangeLoop } from './exchange-loop.ts';

export interface StoreLinksOptions {
  readonly isGuest: boolean;
  /** Adds TLS to the links through the store. */
  readonly secure: (network: Network) => Network;
  readonly warn: (warnings: readonly Warning[]) => void;
}

export class StoreLinks implements Network {
  /** A resolver that passes store addresses through, so that they never reach a name server. */
  readonly resolver: Resolver;
  readonly #ports: Ports;
  readonly #options: StoreLinksOptions;
  readonly #stopped = Promise.withResolvers<void>();
  #mailbox: Mailbox | null = null;
  #running: { readonly loop: ExchangeLoop; readonly network: Network } | null = null;
  /** Null while this node does not listen. */
  #handlers: ListenHandlers | null = null;
  #accepts: ReadonlyMap<string, boolean> = new Map();

  constructor(ports: Ports, options: StoreLinksOptions) {
    const { clock, resolver } = ports;
    this.#ports = ports;
    this.#options = options;
    this.resolver = {
      resolve: (host, done) => {
        if (!isStoreAddress(host)) return resolver.resolve(host, done);
        const timer = clock.setTimeout(() => done({ ok: true, addresses: [host] }), 0);
        return () => clock.clearTimeout(timer);
      },
    };
  }

  /** A node prepares the store for links. A guest does nothing before its first dial. */
  async open(list: NodeList): Promise<void> {
    this.#mailbox = list.mailbox?.() ?? null;
    if (this.#options.isGuest) return;
    if (!this.#mailbox)
      throw new Error('only a PostgreSQL store can carry links: leave out the option links');
    await this.#mailbox.prepare();
  }

  /**
   * Starts exchanging packets. Called once the uid of this run, which names its mailbox, is known.
   */
  begin(uid: string): void {
    if (!this.#mailbox) return;
    const { isGuest, secure, warn } = this.#options;
    const failing = ({ message: cause }: Error) => {
      const message = `${cause}. Nodes without a TCP link lose each other until the store works again`;
      warn([{ code: 'CHARTMESH_STORE_LINKS', message }]);
    };
    const loop = new ExchangeLoop(this.#ports, { uid, mailbox: this.#mailbox, isGuest, failing });
    const network = secure(loop.network);
    this.#running = { loop, network };
    if (isGuest) return;
    network.listen(storeAddressOf(uid), {
      listening: () => {},
      failed: () => {},
      link: (link) => (this.#handlers ? this.#handlers.link(link) : link.destroy()),
    });
  }

  /** Records, by uid, whether each listed node accepts links through the store. */
  listed(accepts: ReadonlyMap<string, boolean>): void {
    this.#accepts = accepts;
  }

  storeAddressOf(uid: string): SocketAddress | null {
    // A guest with a link does not read the list, so it assumes that a new node is like the others.
    const accepts =
      this.#accepts.get(uid) ??
      (this.#options.isGuest && [...this.#accepts.values()].includes(true));
    return accepts ? storeAddressOf(uid) : null;
  }

  listen(at: SocketAddress, handlers: ListenHandlers): Listener {
    const listener = this.#ports.network.listen(at, handlers);
    this.#handlers = handlers;
    return {
      close: (done) => {
        this.#handlers = null;
        listener.close(done);
      },
    };
  }

  dial(to: SocketAddress, done: (result: Dialled) => void): () => void {
    const { clock, network } = this.#ports;
    if (!isStoreAddress(to.host)) return network.dial(to, done);
    if (this.#running && this.storeAddressOf(uidAt(to)))
      return this.#running.network.dial(to, done);
    const error = new Error(
      "that node accepts no links through the store: it needs links: 'auto' or 'store'",
    );
    const timer = clock.setTimeout(() => done({ ok: false, failure: 'unreachable', error }), 0);
    return () => clock.clearTimeout(timer);
  }

  /** Called when the node has stopped and closed its links. */
  stopped(): void {
    this.#stopped.resolve();
  }

  /** Waits for `stopped`, and sends the last packets. Never rejects. */
  async close(): Promise<void> {
    await this.#stopped.promise;
    await this.#running?.loop.close();
  }
}
