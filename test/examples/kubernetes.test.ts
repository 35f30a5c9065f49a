/** The manifests of `examples/kubernetes`, as `kubectl` renders them, without a cluster. */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { CLUSTER_DEFAULTS, FIXED } from '../../src/limits.ts';
import { describeUnless } from '../support/describe-unless.ts';
import { KUBECTL } from '../support/kubernetes.ts';

const FOLDER = fileURLToPath(new URL('../../examples/kubernetes', import.meta.url));
const PROGRAM = readFileSync(`${FOLDER}/shop.mjs`, 'utf8');

const kubectl = (args: readonly string[], input = '') =>
  execFileSync(KUBECTL, args, {
    input,
    env: { ...process.env, KUBECONFIG: '/dev/null' },
    encoding: 'utf8',
    stdio: 'pipe',
  });

function hasKubectl(): boolean {
  try {
    kubectl(['version', '--client']);
    return true;
  } catch {
    return false;
  }
}

/**
 * Applies a kubectl command to the YAML, and returns the resulting objects. With `--local`, kubectl
 * contacts no server.
 */
const asJson = (yaml: string, ...change: readonly string[]) =>
  kubectl([...change, '--local', '--filename', '-', '--output', 'json'], yaml)
    .split(/\n(?=\{)/)
    .map((text) => JSON.parse(text));

const problem = hasKubectl() ? null : 'kubectl is not installed';

describeUnless(problem, 'the manifests for Kubernetes', () => {
  const rendered = () => kubectl(['kustomize', FOLDER]);

  test('are a deployment and a service', () => {
    const found = asJson(rendered(), 'label', 'seen=yes');
    const names = found.map(({ kind, metadata }) => `${kind} ${metadata.name}`);
    expect(names).toEqual(['Service shop', 'Deployment shop']);
  });

  test('have no field that Kubernetes does not know', () => {
    const [deployment = ''] = rendered().split('---\n').slice(-1);
    const [given] = asJson(deployment, 'label', 'seen=yes');
    // This command parses into the types of Kubernetes, and drops unknown fields.
    const [known] = asJson(deployment, 'set', 'env', 'SEEN=yes');
    expect(known.spec).toMatchObject({
      ...given.spec,
      template: { ...given.spec.template, spec: { ...given.spec.template.spec, containers: [{}] } },
    });
    const [container] = given.spec.template.spec.containers;
    const { env, ...rest } = container;
    expect(known.spec.template.spec.containers[0]).toMatchObject(rest);
    expect(known.spec.template.spec.containers[0].env).toEqual([
      ...env,
      { name: 'SEEN', value: 'yes' },
    ]);
  });

  test('read their secrets from the Kubernetes secret that docs/guides/kubernetes.md creates', () => {
    const page = readFileSync(new URL('../../docs/guides/kubernetes.md', import.meta.url), 'utf8');
    const [, name] = /kubectl create secret generic (\S+)/.exec(page) ?? [];
    const keys = [...page.matchAll(/--from-literal=([\w-]+)/g)].map(([, key]) => ({ name, key }));
    const { spec } = asJson(rendered(), 'label', 'seen=yes').at(-1).spec.template;
    const taken = spec.containers[0].env.flatMap(
      ({ valueFrom }: { valueFrom: { secretKeyRef?: object } }) => valueFrom.secretKeyRef ?? [],
    );
    expect(taken).toEqual(keys);
  });

  test('give a stopping pod enough time to drain and leave the cluster, and mount no service account token', () => {
    const deployment = asJson(rendered(), 'label', 'seen=yes').at(-1);
    const { spec } = deployment.spec.template;
    const drainMs = Number(/DRAIN_MS = ([\d_]+)/.exec(PROGRAM)?.[1]?.replace('_', ''));
    const leavingMs = drainMs + CLUSTER_DEFAULTS.LEAVE_TIMEOUT_MS + FIXED.closingMs;
    expect(spec.terminationGracePeriodSeconds * 1_000).toBeGreaterThan(leavingMs);
    expect(spec.automountServiceAccountToken).toBe(false);
    const [{ env }] = spec.containers;
    const [, names = ''] = /const \{(.*)\} = process\.env/.exec(PROGRAM) ?? [];
    // The program also accepts the secret as CLUSTER_SECRET, the name that older manifests use.
    const given = [...env.map(({ name }: { name: string }) => name), 'CLUSTER_SECRET'];
    expect(given.sort()).toEqual(names.trim().split(', '));
  });
});
