import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import {
  type NatsTransportOptions,
  natsTransport,
} from '../../../../src/sharding/carriers/nats.ts';
import { Envelope } from '../../../../src/sharding/envelope/envelope.ts';
import type { NotifyFailure } from '../../../../src/sharding/requests/transport.ts';
import { describeNats, NatsServer } from '../../../support/nats-server.ts';
import { failureOf } from '../../failure-of.ts';

/**
 * Four users: with all permissions, without permission to subscribe to some subjects, and without
 * permission to publish to shard 7 or to answer.
 */
const usersOf = (denied: string) => `authorization { users = [
  { user: free, password: secret }
  { user: bound, password: secret, permissions: { subscribe: { deny: "${denied}" } } }
  { user: silent, password: secret, permissions: { publish: { deny: "chartmesh.shard.7" } } }
  { user: mute, password: secret, permissions: { publish: { deny: "_INBOX.>" } } }
] }`;

async function startServer(denied: string) {
  const folder = mkdtempSync(join(tmpdir(), 'chartmesh-nats-'));
  const file = join(folder, 'nats.conf');
  writeFileSync(file, usersOf(denied));
  const server = await NatsServer.start('--config', file);
  onTestFinished(async () => {
    await server.kill();
    rmSync(folder, { recursive: true });
  });
  const open = async (user: string, options: NatsTransportOptions = {}) => {
    const transport = await natsTransport({
      servers: server.url,
      user,
      pass: 'secret',
      ...options,
    });
    onTestFinished(() => transport.close({ timeoutMs: 0 }));
    return transport;
  };
  const deny = (subjects: string) => {
    writeFileSync(file, usersOf(subjects));
    server.reload();
  };
  return { open, deny };
}

const LARGE = 'x'.repeat(1_500_000);

describeNats('a NATS user who loses the permission to subscribe to a shard', () => {
  test('is notified, and keeps the other shards', async () => {
    const { open, deny } = await startServer('nothing');
    const [bound, free] = [await open('bound'), await open('free')];
    const ended: string[] = [];
    for (const shard of [7, 8]) {
      await bound.subscribeShard(shard, () => 'x', {
        onEnd: (cause) => ended.push(`${shard}: ${cause?.message}`),
      });
    }
    deny('chartmesh.shard.7');
    await expect.poll(() => ended).toHaveLength(1);
    expect(ended[0]).toMatch(/^7: Permissions Violation for Subscription to "chartmesh\.shard\.7"/);
    const ask = (shard: number) => free.request(new Envelope({ shard, type: 'x' }));
    expect(await failureOf(ask(7))).toMatchObject({ code: 'NO_SHARD_SUBSCRIBER' });
    expect(Buffer.from(await ask(8)).toString()).toBe('x');
  });
});

describeNats('a NATS user who may not send to a shard', () => {
  test('still handles the requests to that shard, while its own requests to it fail with `TRANSPORT_DOWN`', async () => {
    const { open } = await startServer('nothing');
    const [silent, free] = [await open('silent'), await open('free')];
    const ended: unknown[] = [];
    await silent.subscribeShard(7, () => 'seven', { onEnd: (cause) => ended.push(cause) });
    await silent.subscribeShard(8, () => 'eight');
    const seven = new Envelope({ shard: 7, type: 'x' });
    const refused = failureOf(silent.request(seven));
    // The server reports the refused publish before it delivers the answer to this later request.
    await silent.request(new Envelope({ shard: 8, type: 'x' }));
    expect(Buffer.from(await free.request(seven)).toString()).toBe('seven');
    expect(await refused).toMatchObject({
      ...{ code: 'TRANSPORT_DOWN', delivered: 'maybe' },
      cause: { message: expect.stringContaining('Permissions Violation for Publish') },
    });
    const failures: NotifyFailure[] = [];
    silent.onNotifyFailure((failure) => failures.push(failure));
    silent.notify(seven);
    await expect
      .poll(() => failures)
      .toMatchObject([{ shard: 7, error: { code: 'TRANSPORT_DOWN' } }]);
    expect(ended).toEqual([]);
  });
});

describeNats('a NATS user who may not answer', () => {
  test('gets one `ANSWERS_DROPPED` warning, and its callers time out', async () => {
    const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
    onTestFinished(() => warn.mockRestore());
    const { open } = await startServer('nothing');
    const [mute, free] = [await open('mute'), await open('free')];
    await mute.subscribeShard(7, () => 'seven');
    const seven = new Envelope({ shard: 7, type: 'x' });
    const asked = [seven, seven].map((envelope) => free.request(envelope, { timeoutMs: 500 }));
    expect(await Promise.all(asked.map(failureOf))).toMatchObject(
      Array(2).fill({ code: 'REQUEST_TIMEOUT' }),
    );
    await expect
      .poll(() => warn.mock.calls)
      .toEqual([
        [expect.stringContaining('Permissions Violation'), { code: 'CHARTMESH_ANSWERS_DROPPED' }],
      ]);
  });
});

describeNats('a transport whose NATS user may not subscribe to the reply inbox', () => {
  test('fails to open, except with another `inboxPrefix`', async () => {
    const { open } = await startServer('_INBOX.>');
    expect(await failureOf(open('bound'))).toMatchObject({
      ...{ code: 'TRANSPORT_DOWN', delivered: 'no' },
      cause: { message: expect.stringContaining('Permissions Violation for Subscription') },
    });
    const own = await open('bound', { inboxPrefix: 'own' });
    await own.subscribeShard(7, () => 'seven');
    const answer = await own.request(new Envelope({ shard: 7, type: 'x' }));
    expect(Buffer.from(answer).toString()).toBe('seven');
  });

  test('fails new requests without sending them if it loses that permission while it is open, and recovers when the permission returns', async () => {
    const { open, deny } = await startServer('nothing');
    const [bound, free] = [await open('bound'), await open('free')];
    const handled: string[] = [];
    await free.subscribeShard(7, ({ type }) => {
      handled.push(type);
      return type === 'never' ? new Promise<undefined>(() => {}) : type;
    });
    await bound.subscribeShard(8, ({ data }) => data);
    const ask = (type: string) => bound.request(new Envelope({ shard: 7, type }));
    const open7 = failureOf(ask('never'));
    await expect.poll(() => handled).toEqual(['never']);
    deny('_INBOX.>');
    const cause = { message: expect.stringContaining('Permissions Violation') };
    const down = { code: 'TRANSPORT_DOWN', cause };
    expect(await open7).toMatchObject({ ...down, delivered: 'maybe' });
    for (let time = 0; time < 3; time += 1) {
      expect(await failureOf(ask('in vain'))).toMatchObject({ ...down, delivered: 'no' });
    }
    const large = () => free.request(new Envelope({ shard: 8, type: 'x', data: LARGE }));
    expect(await failureOf(large())).toMatchObject({ ...down, delivered: 'no' });
    expect(handled).toEqual(['never']);

    deny('nothing');
    await expect.poll(() => large().then(Buffer.byteLength, () => 0)).toBe(1_500_000);
    expect(Buffer.from(await ask('again')).toString()).toBe('again');
    expect(handled).toEqual(['never', 'again']);
  });
});
