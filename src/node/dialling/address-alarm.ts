/**
 * Warns when other machines cannot dial this node. Each kind of warning is given once per start.
 */
import { formatAddress, isLoopback } from '../../membership/address.ts';
import { bracketed } from '../../membership/host.ts';
import type { SocketAddress } from '../../ports.ts';
import type { NodeConfig, Warning } from '../charts/node-config.ts';
import { Part } from '../charts/part.ts';

export interface AddressAlarmParts {
  readonly config: Pick<NodeConfig, 'advertiseHost' | 'advertisePort' | 'host' | 'isGuest'>;
  /** The address on which the node listens. */
  readonly boundHost: string;
  readonly warn: (warnings: readonly Warning[]) => void;
}

export class AddressAlarm extends Part<AddressAlarmParts> {
  readonly #reported = new Set<string>();
  /** Whether the node listens on a loopback address, and advertises no proxy in front of it. */
  readonly #isHidden =
    isLoopback(this.parts.boundHost) && this.parts.config.advertiseHost === undefined;

  /**
   * Warns if the option `host` has resolved to a loopback address, as a host's own name does on
   * Debian (127.0.1.1).
   */
  listening(): void {
    const { config, boundHost } = this.parts;
    if (!this.#isHidden || isLoopback(config.host)) return;
    this.#warn('bound', `${config.host} is the loopback address ${boundHost} on this machine`);
  }

  /** Warns after a failed dial to another machine, if this node listens only on loopback. */
  dialFailed({ host, port }: SocketAddress): void {
    if (!this.#isHidden || isLoopback(host)) return;
    const there = formatAddress({ host, port });
    this.#warn('bound', `this node listens on ${this.parts.boundHost} and dials ${there}`);
  }

  /** Warns that a peer could not reach this node at its advertised address. */
  unreachable(advertised: string, failure: string): void {
    this.#warn(
      'advertised',
      `nobody answers at ${advertised}, the address of this node (${failure})`,
    );
  }

  #warn(kind: string, cause: string): void {
    if (this.#reported.has(kind) || this.parts.config.isGuest) return;
    this.#reported.add(kind);
    const message = `other machines cannot dial this node: ${cause}. ${this.#remedy()}`;
    this.parts.warn([{ code: 'CHARTMESH_ADDRESS', message }]);
  }

  #remedy(): string {
    const { config, boundHost } = this.parts;
    if (config.advertiseHost !== undefined || config.advertisePort !== undefined) {
      return 'Correct advertiseHost and advertisePort';
    }
    if (this.#isHidden) return "Set host to '0.0.0.0', or to one of this host's network addresses";
    return `Set advertiseHost to an address that leads to this node, which listens on ${bracketed(boundHost)}, and open its port in the firewall`;
  }
}
