import { once } from 'node:events';
import { SpanKind, SpanStatusCode } from '@opentelemetry/api';
import { from } from 'rxjs';
import { expect, onTestFinished, test } from 'vitest';
import { type ServiceCall, ServiceError, type ServiceStream } from '../../src/index.ts';
import { RPC_HISTOGRAMS } from '../../src/telemetry/catalog.ts';
import { telemetry } from '../../src/telemetry/index.ts';
import { serveOverloaded } from '../support/overloaded-replica.ts';
import { callTimes, startServiceNodes } from '../support/service-nodes.ts';
import { Collected } from '../support/telemetry.ts';

async function start() {
  const collected = new Collected();
  const { web, good, bad } = await startServiceNodes();
  for (const { cluster } of [web, good, bad]) onTestFinished(telemetry(cluster));
  const series = async (name = 'rpc.client.call.duration') =>
    (await collected.metrics()).get(name)?.map(({ attributes }) => attributes) ?? [];
  return { collected, series, web: web.cluster, actors: good.cluster.actors };
}

test.each(Object.entries(RPC_HISTOGRAMS))(
  '%s has the method and the status, and a `ServiceError` is not an error',
  async (name, { attributes }) => {
    const { web, actors, series } = await start();
    await actors.serve('mail', {
      send: () => Promise.reject(new ServiceError(404, 'no such box')),
    });
    await callTimes(web, 'users', 'find');
    await callTimes(web, 'users', 'count');
    await callTimes(web, 'mail', 'send');
    const system = { 'rpc.system.name': 'chartmesh' };
    const all = await series(name);
    expect(all).toEqual([
      {
        ...system,
        'rpc.method': 'users/find',
        'rpc.status_code': 'failed',
        'error.type': 'failed',
      },
      { ...system, 'rpc.method': 'users/count', 'rpc.status_code': 'ok' },
      { ...system, 'rpc.method': 'mail/send', 'rpc.status_code': '404' },
    ]);
    expect(Object.keys(all[0] ?? {})).toEqual(attributes);
    expect(await series('chartmesh.ask.duration')).toEqual([]);
  },
);

test('an overloaded replica reports its waiting calls, and records those that never started', async () => {
  const { web, series, collected } = await start();
  await serveOverloaded(web);
  await expect
    .poll(async () => (await collected.metrics()).get('chartmesh.service.waiting'))
    .toContainEqual(expect.objectContaining({ attributes: { service: 'search' }, value: 2 }));
  const statuses = (await series('rpc.server.call.duration')).map((each) => each['error.type']);
  expect(statuses.filter((status) => status !== 'busy')).toEqual(['timeout']);
});

test('a nested call continues the trace, with one span on each side of each call', async () => {
  const { web, actors, collected } = await start();
  await actors.serve('mail', {
    send: async () => {
      await Promise.resolve();
      await actors
        .service('users')
        .ask('find')
        .catch(() => {});
    },
  });
  await actors.service('users').waitFor('find');
  await callTimes(web, 'mail', 'send');
  const { spans } = collected;
  expect(spans.map(({ name, kind, status }) => [name, kind, status.code])).toEqual([
    ['users/find', SpanKind.SERVER, SpanStatusCode.ERROR],
    ['users/find', SpanKind.CLIENT, SpanStatusCode.ERROR],
    ['mail/send', SpanKind.SERVER, SpanStatusCode.UNSET],
    ['mail/send', SpanKind.CLIENT, SpanStatusCode.UNSET],
  ]);
  expect(spans.map((span) => span.parentSpanContext?.spanId)).toEqual([
    ...spans.slice(1).map((span) => span.spanContext().spanId),
    undefined,
  ]);
});

test('unknown methods share one series, but a method keeps its name after its replica has stopped', async () => {
  const { web, series, collected } = await start();
  await callTimes(web, 'users', 'from-a-url');
  await callTimes(web, 'from-a-url', 'get');
  const replica = await web.actors.serve('mail', { send: () => {} });
  await callTimes(web, 'mail', 'send');
  await replica.stop();
  await callTimes(web, 'mail', 'send');
  expect((await series()).map((each) => [each['rpc.method'], each['error.type']])).toEqual([
    ['_OTHER', 'empty_group'],
    ['mail/send', undefined],
    ['mail/send', 'empty_group'],
  ]);
  expect(collected.spans[0]).toMatchObject({
    name: 'chartmesh',
    attributes: { 'rpc.method_original': 'users/from-a-url' },
  });
});

test('the codes of `ServiceError` beyond the first 100 share one series', async () => {
  const { web, series } = await start();
  let code = 0;
  await web.actors.serve('mail', { send: () => Promise.reject(new ServiceError(++code, 'no')) });
  await callTimes(web, 'mail', 'send', 110);
  expect((await series()).slice(99).map((each) => each['rpc.status_code'])).toEqual([
    '100',
    '_OTHER',
  ]);
});

async function startStreaming() {
  const started = await start();
  const { web, actors, collected, series } = started;
  await actors.serve('model', {
    async *answer(ending: string, { signal }: ServiceCall) {
      yield 'first';
      if (ending === 'count') yield await actors.service('users').ask('count');
      if (ending === 'throw') throw new Error('no tokens left');
      if (ending === 'wait' && !signal.aborted) await once(signal, 'abort');
    },
  });
  const model = web.actors.service('model');
  await model.waitFor('answer');
  /** The status of the call's two spans, and then of its two series. */
  const statuses = async () => [
    ...collected.spans.map(({ status }) => status.code),
    ...[...(await series()), ...(await series('rpc.server.call.duration'))].map((each) => [
      each['rpc.status_code'],
      each['error.type'],
    ]),
  ];
  return { collected, model, statuses };
}

async function readAll(stream: ServiceStream<unknown>): Promise<void> {
  for await (const _ of stream);
}

test('a stream has one span on each side, and a call after its first item continues the trace', async () => {
  const { collected, model } = await startStreaming();
  await readAll(model.stream('answer', 'count'));
  const { spans } = collected;
  expect(spans.map(({ name, kind, status }) => [name, kind, status.code])).toEqual([
    ['users/count', SpanKind.SERVER, SpanStatusCode.UNSET],
    ['users/count', SpanKind.CLIENT, SpanStatusCode.UNSET],
    ['model/answer', SpanKind.SERVER, SpanStatusCode.UNSET],
    ['model/answer', SpanKind.CLIENT, SpanStatusCode.UNSET],
  ]);
  expect(spans.map((span) => span.parentSpanContext?.spanId)).toEqual([
    ...spans.slice(1).map((span) => span.spanContext().spanId),
    undefined,
  ]);
});

test.each(['break', 'an abort', 'unsubscribing'])(
  'leaving a stream by %s marks no error in its spans or metrics',
  async (way) => {
    const { model, statuses } = await startStreaming();
    const controller = new AbortController();
    const stream = model.stream('answer', 'wait', { signal: controller.signal });
    if (way === 'break') for await (const _ of stream) break;
    else await stream.next();
    if (way === 'an abort') controller.abort();
    if (way === 'unsubscribing') from(stream).subscribe().unsubscribe();
    const [span, series] = [SpanStatusCode.UNSET, ['ok', undefined]];
    await expect.poll(statuses).toEqual([span, span, series, series]);
  },
);

test('an exception after the first item marks both spans and both metrics of a stream as failed', async () => {
  const { model, statuses } = await startStreaming();
  await expect(readAll(model.stream('answer', 'throw'))).rejects.toThrow('failed');
  const [span, series] = [SpanStatusCode.ERROR, ['failed', 'failed']];
  await expect.poll(statuses).toEqual([span, span, series, series]);
});
