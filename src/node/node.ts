/** The local node: carries out the effects of the lifecycle chart, from `start` to `stopped`. */
import type { ClusterStartReason } from '../errors.ts';
import { FIXED } from '../limits.ts';
import { type LifecycleEvent, NAMES_SEED } from '../machines/cluster.ts';
import { hostProblem } from '../membership/host.ts';
import { NodeId } from '../membership/node-id.ts';
import { GUEST_PORT, guestName } from '../membership/node-name.ts';
import type { Listener, SocketAddress } from '../ports.ts';
import type { Effects } from './charts/lifecycle.ts';
import type { NodeConfig } from './charts/node-config.ts';
import { type Core, type CoreInput, createCore } from './core.ts';
import { accept } from './handshake/acceptor.ts';
import { SecretRing } from './handshake/secrets.ts';
import { unheardWarning, waitingWarning } from './lone-warnings.ts';
import type { DrainPhase } from './session/data-plane.ts';

/** Finds the host to advertise for a bind address. Calls `done` once, possibly synchronously. */
export type Advertise = (config: NodeConfig, done: (host: string) => void) => void;

export interface NodeInput extends Omit<CoreInput, 'boundHost' | 'secrets' | 'self'> {
  readonly advertise: Advertise;
  /**
   * A lower bound for the incarnation, which must grow across starts even if the clock goes back.
   */
  readonly minIncarnation: number;
}

/** A node whose port is bound, as the facade uses it. */
export type RunningNode = Pick<
  Core,
  | ('clock' | 'config' | 'nodes' | 'peers' | 'pings' | 'sessionLifecycle' | 'sessions')
  | ('about' | 'dialAddresses' | 'dialling' | 'nameSync' | 'revocations' | 'rotation' | 'seeds')
>;

const START_REASONS: ReadonlyMap<string, ClusterStartReason> = new Map([
  ['EADDRINUSE', 'port_in_use'],
  ['EACCES', 'permission'],
  ['EPERM', 'permission'],
]);

export class ClusterNode implements Effects {
  readonly #input: NodeInput;
  readonly #secrets: SecretRing;
  #listener: Listener | null = null;
  #onPortFree: (() => void) | null = null;
  #core: Core | null = null;

  constructor(input: NodeInput) {
    this.#input = input;
    const { config, ports } = input;
    this.#secrets = new SecretRing(ports.keys, config.clusterName, config.secrets);
  }

  /** Null until the port is bound. */
  get running(): RunningNode | null {
    return this.#core;
  }

  listen(report: (event: LifecycleEvent) => void): () => void {
    const { config, ports, advertise } = this.#input;
    let isWanted = true;
    advertise(config, (host) => {
      if (!isWanted) return;
      if (hostProblem(host) !== null) {
        const cause = new Error(`the host to advertise, ${host}, cannot be part of a node id`);
        return this.#listenFailed(cause, report);
      }
      const listening = (bound: SocketAddress) => {
        if (!isWanted) return;
        this.#begin(host, bound);
        report({ type: 'listener.bound' });
      };
      if (config.isGuest) return ports.clock.endOfTurn(() => listening({ host, port: GUEST_PORT }));
      const bind = (port: number) => {
        this.#listener = ports.network.listen(
          { host: config.host, port },
          {
            listening,
            link: (link) => {
              if (isWanted && this.#core) accept(this.#core.admission, link);
              else link.destroy();
            },
            failed: (error: NodeJS.ErrnoException) => {
              const isTaken = error.code === 'EADDRINUSE' && !this.#core;
              if (isWanted && isTaken && port < config.lastPort) bind(port + 1);
              else this.#listenFailed(error, report);
            },
          },
        );
      };
      bind(config.port);
    });
    return () => {
      isWanted = false;
      this.#listener?.close(() => {
        this.#listener = null;
        this.#onPortFree?.();
      });
    };
  }

  #listenFailed(error: NodeJS.ErrnoException, report: (event: LifecycleEvent) => void): void {
    if (this.#core) {
      const message = `the listener failed: ${error.message}`;
      this.#input.owner.event({ type: 'warning', code: 'LISTENER_FAILED', message });
      return;
    }
    const reason = START_REASONS.get(error.code ?? '') ?? 'address_unavailable';
    report({ type: 'listener.failed', reason, detail: error.message, cause: error });
  }

  #begin(host: string, bound: SocketAddress): void {
    const { config, ports, minIncarnation } = this.#input;
    const uid = Buffer.from(ports.random.bytes(16)).toString('hex');
    const name =
      config.isGuest || config.hasNameSuffix ? guestName(config.nodeName, uid) : config.nodeName;
    const self = {
      id: NodeId.create(name, host, config.advertisePort ?? bound.port),
      uid,
      incarnation: Math.max(Math.floor(ports.clock.wallNow()), minIncarnation),
    };
    const secrets = this.#secrets;
    this.#core = createCore({ ...this.#input, self, boundHost: bound.host, secrets });
    this.#core.start();
  }

  syncNames(report: (event: LifecycleEvent) => void): () => void {
    return this.#boundCore().nameSync.wait(() =>
      report({ type: 'seed.settled', seed: NAMES_SEED }),
    );
  }

  gather(report: (event: LifecycleEvent) => void): () => void {
    const { boundAt, clock, config, nameSync, seeds, warn } = this.#boundCore();
    const warnIfWaiting = () => {
      const { gathered } = nameSync;
      if (gathered < config.waitForNodes) warn([waitingWarning(config, gathered, seeds.unreached)]);
      // Enough nodes have gathered, but one of them may still be lost before the start ends.
      else timer = clock.setTimeout(warnIfWaiting, FIXED.waitingWarningMs);
    };
    const delayMs = Math.max(0, boundAt + FIXED.waitingWarningMs - clock.now());
    let timer = clock.setTimeout(warnIfWaiting, delayMs);
    const end = nameSync.gather(() => report({ type: 'gather.done' }));
    return () => {
      clock.clearTimeout(timer);
      end();
    };
  }

  drain(phase: DrainPhase, done: () => void): () => void {
    return this.#boundCore().dataPlane.drain.run(phase, done);
  }

  get goodbyeMs(): number {
    return Math.min(
      this.#input.config.partingMs,
      this.#core?.dataPlane.drain.goodbyeMs ?? Infinity,
    );
  }

  #boundCore(): Core {
    // The chart reaches the phases that call this only after `listener.bound`.
    if (!this.#core) throw new Error('the lifecycle chart ran an action before the port was bound');
    return this.#core;
  }

  sayGoodbye(report: (event: LifecycleEvent) => void): () => void {
    const done = () => report({ type: 'goodbye.done' });
    const core = this.#core;
    if (!core) {
      done();
      return () => {};
    }
    core.dataPlane.leaving?.();
    const cancel = core.sessionLifecycle.sayGoodbye(this.goodbyeMs, done);
    const { dataPlane, seeds, warn } = core;
    const published = dataPlane.topicPublisher.count;
    const unreached = published > 0 && !seeds.hasMetNode ? seeds.unreached : [];
    if (unreached.length > 0) warn([unheardWarning(published, unreached)]);
    return cancel;
  }

  /** Waits for the listener, which the chart closes, and for all links. */
  tearDown(report: (event: LifecycleEvent) => void): () => void {
    const core = this.#core;
    const links = core?.admission.channelHost.links;
    const finishIfQuiet = () => {
      if (this.#listener === null && links?.isEmpty !== false) report({ type: 'teardown.done' });
    };
    core?.stop();
    this.#onPortFree = finishIfQuiet;
    for (const session of core?.sessions.all ?? [])
      core?.sessionLifecycle.retire(session, 'stopped');
    const forgetLinks = links?.whenEmpty(finishIfQuiet);
    if (!links) finishIfQuiet();
    return () => {
      this.#onPortFree = null;
      forgetLinks?.();
    };
  }

  cutAll(): void {
    const core = this.#core;
    if (!core) return;
    core.stop();
    for (const session of core.sessions.all) {
      core.sessions.remove(session);
      session.cut();
    }
    core.admission.channelHost.links.destroyAll();
  }
}
