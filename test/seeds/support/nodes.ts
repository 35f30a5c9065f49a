/** Real nodes on loopback, which stop when their test ends. */
import { onTestFinished, vi } from 'vitest';
import { type ClusterConfig, createCluster, type LocalCluster } from '../../../src/index.ts';
import { freePort } from '../../support/free-port.ts';

/** Creates a node without starting it, so that a test can subscribe to its events first. */
export function createNode(): LocalCluster {
  const node = createCluster();
  onTestFinished(() => node.stop());
  return node;
}

/** The options of a node that listens on a free port of 127.0.0.1. */
export async function onLoopback(nodeName: string) {
  return { nodeName, host: '127.0.0.1', port: await freePort() };
}

export async function startNode(
  nodeName: string,
  config: Partial<ClusterConfig> = {},
): Promise<LocalCluster> {
  const node = createNode();
  await node.start({ ...(await onLoopback(nodeName)), ...config });
  return node;
}

/** The names of the nodes to which `node` is connected, in alphabetical order. */
export function peersOf(node: LocalCluster): readonly string[] {
  return node
    .getConnectedNodes()
    .map(({ name }) => name)
    .sort();
}

/** Collects the codes of the process warnings of this test, instead of printing them. */
export function collectWarnings(): readonly unknown[] {
  const codes: unknown[] = [];
  const spy = vi.spyOn(process, 'emitWarning').mockImplementation((_warning, options) => {
    codes.push(options?.code);
  });
  onTestFinished(() => spy.mockRestore());
  return codes;
}

/** Resolves to the error of a call, and fails the test if the call succeeds. */
export async function errorOf(call: Promise<unknown>): Promise<unknown> {
  return call.then(
    () => Promise.reject(new Error('The call was expected to fail, but it succeeded.')),
    (error: unknown) => error,
  );
}
