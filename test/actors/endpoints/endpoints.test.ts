import { expect, test } from 'vitest';
import type { EndpointHandler, LocalEndpoint } from '../../../src/actors/endpoints/endpoints.ts';
import { type ActorEnd, startEnd, startPair } from '../actor-pair.ts';

/** Records every call. */
class Log implements EndpointHandler {
  readonly kind: string;
  readonly told: string[] = [];
  endpoint: LocalEndpoint | null = null;

  constructor(kind = 'log') {
    this.kind = kind;
  }

  open({ actors }: ActorEnd): this {
    const { endpoints, loopback } = actors.running();
    this.endpoint = endpoints.open(this, loopback);
    return this;
  }

  post(text: string): void {
    this.endpoint?.announce(Buffer.from(text));
  }

  received(message: unknown): void {
    this.told.push(`got ${message}`);
  }

  announced({ association, notice }: Parameters<EndpointHandler['announced']>[0]): void {
    const text = Buffer.from(notice).toString();
    this.told.push(`${nameOf(association.nodeId)} ${text.length > 20 ? text.length : text}`);
  }

  withdrawn({ association }: Parameters<EndpointHandler['withdrawn']>[0]): void {
    this.told.push(`${nameOf(association.nodeId)} gone`);
  }

  nodeLost({ nodeId }: Parameters<EndpointHandler['nodeLost']>[0]): void {
    this.told.push(`${nameOf(nodeId)} lost`);
  }

  stopped(): void {
    this.told.push('over');
  }
}

function nameOf(nodeId: string): string {
  return nodeId.slice(0, nodeId.indexOf('@'));
}

test('once `whenKnown` resolves, the peer has the latest notice that an endpoint (an internal message receiver) has announced', async () => {
  const { here, there } = await startPair();
  const [near, far, other] = [new Log(), new Log(), new Log('other')];
  near.open(here);
  far.open(there);
  other.open(there);
  near.post('one');
  near.post('two');
  await here.actors.running().endpoints.whenKnown();
  expect(near.told).toEqual(['here one', 'here two']);
  expect(far.told.at(-1)).toBe('here two');
  near.post('x'.repeat(100_000));
  await here.actors.running().endpoints.whenKnown();
  expect(far.told.at(-1)).toBe('here 100000');
  await near.endpoint?.close();
  expect(far.told.at(-1)).toBe('here gone');
  expect(other.told).toEqual([]);
});

test("a node that joins later gets the notice that an endpoint has announced, and the notice is withdrawn when the endpoint's node stops", async () => {
  const first = await startEnd('first');
  const log = new Log().open(first);
  log.post('early');
  const second = await startEnd('second', { seeds: [first.id] });
  await second.actors.running().endpoints.whenAnnounced();
  const late = new Log().open(second);
  expect(late.told).toEqual(['first early']);
  late.post('late');
  await second.actors.running().endpoints.whenKnown();
  await first.node.cluster.stop();
  await expect.poll(() => late.told.includes('first lost')).toBe(true);
  expect(late.told).toEqual(['first early', 'second late', 'first gone', 'first lost']);
  expect(log.told).toEqual(['first early', 'second late', 'over']);
});

test('an endpoint receives the messages that a peer sends to its number, but the peer can neither ask it nor stop it', async () => {
  const { here, there } = await startPair();
  const far = new Log().open(there);
  const number = far.endpoint?.number ?? 0;
  const way = here.actors.running().association(there.id);
  await expect(way?.ask(0, ['stop', number])).rejects.toMatchObject({ reason: 'failed' });
  await expect(way?.ask(number, 'what')).rejects.toMatchObject({ reason: 'failed' });
  way?.send(number, 'hello');
  await expect.poll(() => far.told.length > 0).toBe(true);
  expect(far.told).toEqual(['got hello']);
});

test('a node keeps at most 1,000 endpoint notices of a peer, with at most 8 MiB in total', {
  tags: 'slow',
}, async () => {
  const { here, there } = await startPair();
  const near = new Log().open(here);
  const way = there.actors.running().association(here.id);
  const tell = async (count: number, bytes: number) => {
    near.told.length = 0;
    for (let number = 1; number <= count; number += 1) {
      await way?.ask(0, ['station', number, 'log', 0, new Uint8Array(bytes)]);
    }
    return near.told.filter((text) => text === `there ${bytes}`).length;
  };
  expect(await tell(20, 524_288)).toBe(16);
  expect(await tell(1_001, 100)).toBe(1_000);
  // An endpoint beyond the limit is withdrawn.
  await tell(15, 524_288);
  await way?.ask(0, ['station', 16, 'log', 0, new Uint8Array(524_288)]);
  expect(near.told.at(-1)).toBe('there gone');
});
