/** The usual mistakes in a cluster, and the remedy of each. */
import type { ConnectReason } from '../../errors.ts';
import { UNCOUNTED_ADVICE } from './machine-wording.ts';
import type { NodeFinding } from './node-findings.ts';
import { type Audience, TERMINAL, type Wording } from './wording.ts';

const MISTAKES = {
  port_shut: {
    says: 'nobody answers there',
    remedy: 'Start the node, correct its port, or open the port in the firewall.',
  },
  port_taken: {
    says: 'another program has the port',
    remedy: 'Give the node another `port`, or stop that program, and correct the seed.',
  },
  dns: {
    says: 'the host has no address',
    remedy: 'Correct the name, or its DNS record.',
  },
  address: {
    says: 'the address does not lead to the node',
    remedy:
      'Set `advertiseHost` and `advertisePort` of the node to the address at which others reach it, and correct the seeds that point to it.',
  },
  secret: {
    says: 'the secrets differ',
    remedy:
      'Give all nodes and programs the same `clusterSecret`. A trailing space or line break is part of the secret.',
  },
  cluster: {
    says: 'it belongs to another cluster',
    remedy: 'Give all nodes the same `clusterName`, and pass it with --cluster-name.',
  },
  clock: {
    says: 'the clocks of the machines differ',
    remedy: 'Synchronize the clocks of all hosts with NTP.',
  },
  release: {
    says: 'the releases differ',
    remedy: 'Update the older nodes: mixed releases are meant only for a rolling upgrade.',
  },
  store: {
    says: 'the entities of the node wait for their store',
    remedy:
      "After a timeout, check whether the node's event loop is busy, and then the load and the locks of the store. Otherwise start the store, or correct its address, its password or the network between them.",
  },
  uncounted: {
    says: 'the kind could not be read, so its problems are unknown',
    remedy: `${UNCOUNTED_ADVICE}, or try again with a longer --timeout.`,
  },
  store_rewound: {
    says: 'the store has lost commits, as after a restore or an asynchronous fail-over',
    remedy: 'Compare recent entities with your other systems, and use a synchronous standby.',
  },
  apart: {
    says: 'the node lacks a link to a live node of its store',
    remedy:
      "If this persists, see the warning CHARTMESH_APART in the node's log for the cause and the remedy.",
  },
  same_name: {
    says: 'two running nodes have one id',
    remedy: 'Give one of them a different `nodeName` or `port`.',
  },
  tls: {
    says: 'TLS fails',
    remedy:
      'Give all nodes the same form of `tls`, and certificates that name the host or the node: see docs/cluster/tls.md.',
  },
  refused_kind: {
    says: 'the node could not start a kind',
    remedy: 'The node runs no entities of that kind. Fix the cause, and restart the node.',
  },
  busy: { says: 'it is not accepting connections', remedy: 'Try again in a moment.' },
} as const;

export type Mistake = keyof typeof MISTAKES;

export interface Finding {
  readonly mistake: Mistake;
  /** The address or the node with the problem. */
  readonly at: string;
  readonly says: string;
  /** The evidence: what this program or a node has observed. */
  readonly cause: string;
  readonly remedy: string;
}

export const BY_REASON: { readonly [R in ConnectReason]?: Mistake } = {
  refused: 'port_shut',
  timeout: 'port_shut',
  unreachable: 'port_shut',
  protocol: 'port_taken',
  wrong_peer: 'address',
  auth: 'secret',
  cluster_name: 'cluster',
  version: 'release',
  certificate: 'tls',
  plaintext: 'tls',
  name_conflict: 'same_name',
};

export function finding(mistake: Mistake, at: string, cause: string): Finding {
  return { mistake, at, cause, ...MISTAKES[mistake] };
}

/**
 * Converts a node's report to a mistake. Returns null for a report that may be temporary or
 * intended, which `nodeWording` describes, and for a refusal whose reason is not in `BY_REASON`.
 */
export function nodeFinding(found: NodeFinding, to: Audience = TERMINAL): Finding | null {
  switch (found.type) {
    case 'store':
    case 'store_rewound':
    case 'same_name':
    case 'address':
      return finding(found.type, to.nameOf(found.node), found.text);
    case 'refused': {
      const mistake = Object.entries(BY_REASON).find(([name]) => name === found.reason)?.[1];
      return mistake ? finding(mistake, to.nameOf(found.node), found.text) : null;
    }
    case 'refused_kind':
      return {
        ...finding(found.type, to.nameOf(found.node), found.error),
        says: `the node could not start the kind ${found.kind}`,
      };
    case 'timeouts':
    case 'waiting':
    case 'failing_rooms':
    case 'overloaded':
    case 'flapping':
      return null;
    case 'clock': {
      const own = to.tool === 'console' ? 'this console' : 'this machine';
      const nameOf = (id: string | null) => (id === null ? own : to.nameOf(id));
      const seconds = Math.round(found.apartMs / 1_000);
      const cause = `its clock is ${seconds} s ahead of that of ${nameOf(found.behind)}`;
      return finding('clock', nameOf(found.ahead), cause);
    }
    case 'release': {
      const releases = [...new Set(found.nodes.map(({ release }) => release))].sort();
      const texts = found.nodes.map(({ id, release }) => `${to.nameOf(id)} has ${release}`);
      return finding('release', releases.join(' and '), texts.join(', '));
    }
  }
}

export function mistakeWording({ at, says, cause, remedy }: Finding): Wording {
  return { title: `${at}: ${says}`, evidence: [`cause: ${cause}`], remedy };
}

/**
 * The key by which mistakes are deduplicated. Several nodes may report the same mistake, but a
 * problem with the store or with a kind is listed for each node.
 */
export function subjectOf({ mistake, at, says, cause }: Finding): string {
  const isOwn = mistake === 'store' || mistake === 'refused_kind';
  return `${mistake} ${isOwn ? `${at} ${says}` : ''} ${cause}`;
}
