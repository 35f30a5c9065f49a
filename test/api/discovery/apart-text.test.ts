import { expect, test } from 'vitest';
import { apartText } from '../../../src/api/discovery/apart-text.ts';
import { type ConnectReason, NodeId } from '../../../src/index.ts';

function textOf(
  self: string,
  other: string,
  reason: ConnectReason,
  spansMachines = true,
  hasStoreLinks = false,
): string {
  return apartText({
    hasStoreLinks,
    store: { name: 'postgres', spansMachines, open: () => Promise.reject(new Error('unused')) },
    requiresAuth: true,
    self: NodeId.parse(`${self}:4369`),
    other: NodeId.parse(`${other}:4369`),
    more: 0,
    failure: { reason, detail: undefined },
  });
}

test.each([
  ['a@10.0.0.1', 'b@10.0.0.2', 'timeout', 'Open the ports'],
  ['a@10.0.0.1', 'a@10.0.0.1', 'self', 'Both have the same address'],
  ['a@10.0.0.1', 'b@10.0.0.1', 'self', 'its address leads back to this node'],
  ['a@127.0.0.1', 'a@127.0.0.1', 'self', 'its host has no other address'],
  ['a@10.0.0.1', 'b@127.0.0.1', 'refused', 'give all nodes the same clusterSecret'],
] as const)(
  'the isolation warning of %s, which cannot connect to %s (%s), says "%s" and suggests `links: auto`',
  (a, b, reason, cause) => {
    expect(textOf(a, b, reason)).toContain(cause);
    expect(textOf(a, b, reason)).toContain("links: 'auto'");
  },
);

test('the isolation warning does not suggest `links` after an authentication failure, or for a store on a single host', () => {
  expect(textOf('a@10.0.0.1', 'b@10.0.0.2', 'auth')).not.toContain('links');
  expect(textOf('a@10.0.0.1', 'b@10.0.0.2', 'timeout', false)).not.toContain('links');
});

test('the isolation warning of a node that may link through the store reports that this link has failed too, without network advice', () => {
  expect(textOf('a@127.0.0.1', 'b@127.0.0.1', 'timeout', true, true)).toMatch(
    /\)\. The link through the store has failed too: .* overloaded\.$/,
  );
});
