/** Turns options into machines with names, addresses and seeds. */
import { parseConfig } from '../../api/config/config.ts';
import { memoryStore } from '../../durable/store/memory/memory-store.ts';
import { CLUSTER_DEFAULTS, FIXED } from '../../limits.ts';
import { formatAddress } from '../../membership/address.ts';
import { SimulationError } from '../clock/simulation-error.ts';
import { assertValid, OPTIONS } from '../clock/simulation-schema.ts';
import { type MachineSetup, withLinksThrough } from './simulated-machine.ts';
import type {
  SimulatedConfig,
  SimulatedNodeOptions,
  SimulationOptions,
} from './simulation-options.ts';

const NODES = 3;

/** Time for handshakes and repeated packets. */
const SLACK_MS = 10_000;

/**
 * @throws SimulationError `invalid_argument` for invalid options
 * @throws InvalidClusterConfigError for an invalid configuration of a node
 */
export function machineSetups(options: SimulationOptions): readonly MachineSetup[] {
  assertValid('the options', OPTIONS, options);
  const { nodes = NODES } = options;
  const list = typeof nodes === 'number' ? numbered(nodes) : nodes;
  const named = list.map((node, at) => ({
    number: at + 1,
    name: node.name,
    address: node.address?.toLowerCase() ?? `10.0.${Math.floor(at / 250)}.${(at % 250) + 1}`,
    seeds: node.seeds ?? (at === 0 ? [] : [list[0]?.name ?? '']),
    config: { ...options.config, ...node.config },
  }));
  assertDistinct(named);
  const addresses = new Map(
    named.map(({ name, address, config }) => [name, endpointText(address, config)]),
  );
  const setups = named.map((node) => ({
    ...node,
    seeds: node.seeds.map((seed) => addresses.get(seed) ?? seed),
  }));
  for (const { name, address, seeds, config } of setups) {
    const whole = { ...config, nodeName: name, host: address, seeds };
    parseConfig(withLinksThrough(memoryStore(), whole), { allowPortZero: true });
  }
  return setups;
}

/** A name must lead to one node, and a port can be bound only once. */
function assertDistinct(nodes: readonly Pick<MachineSetup, 'name' | 'address' | 'config'>[]): void {
  const names = new Set<string>();
  const nameByEndpoint = new Map<string, string>();
  for (const { name, address, config } of nodes) {
    if (names.has(name)) refuse(`two nodes have the name ${name}: give each its own`);
    names.add(name);
    const endpoint = endpointText(address, config);
    const other = nameByEndpoint.get(endpoint);
    if (other !== undefined) {
      refuse(`${other} and ${name} are both at ${endpoint}: give each its own address or port`);
    }
    nameByEndpoint.set(endpoint, name);
  }
}

function refuse(problem: string): never {
  throw new SimulationError('invalid_argument', problem);
}

function numbered(count: number): readonly SimulatedNodeOptions[] {
  return Array.from({ length: count }, (_, at) => ({ name: `n${at + 1}` }));
}

function endpointText(host: string, { port = CLUSTER_DEFAULTS.PORT }: SimulatedConfig): string {
  return formatAddress({ host, port });
}

/** The longest time until reachable nodes are connected. */
export function convergenceLimitMs(config: SimulatedConfig): number {
  const {
    heartbeatIntervalMs = CLUSTER_DEFAULTS.HEARTBEAT_INTERVAL_MS,
    heartbeatMissThreshold = CLUSTER_DEFAULTS.HEARTBEAT_MISS_THRESHOLD,
    reconnectMaxDelayMs = CLUSTER_DEFAULTS.RECONNECT_MAX_DELAY_MS,
  } = config;
  return reconnectMaxDelayMs + 2 * heartbeatIntervalMs * heartbeatMissThreshold + SLACK_MS;
}

/** The longest time until all resources of a stopped node are released. */
export function shutdownLimitMs({ leaveTimeoutMs }: SimulatedConfig): number {
  return (leaveTimeoutMs ?? CLUSTER_DEFAULTS.LEAVE_TIMEOUT_MS) + FIXED.closingMs + SLACK_MS;
}
