/** What a signal does to a process that has not set `stopOnSignals`. */
import { once } from 'node:events';
import { describe, expect, onTestFinished, test } from 'vitest';
import { spawn } from '../../harness/child-process.mjs';
import { LocalNode } from '../support/local-node.ts';

/** Runs `code` after the start of a node, which has a peer unless `hasPeer` is false. */
async function run(code: string, { hasPeer = true, config = '' } = {}) {
  const seeds = hasPeer ? [(await LocalNode.start({ nodeName: 'peer' })).id] : [];
  const program = `
    import { setTimeout as sleep } from 'node:timers/promises';
    import { createTestCluster } from 'chartmesh/testing';
    const cluster = createTestCluster();
    await cluster.start({ nodeName: 'a', host: '127.0.0.1', port: 0, seeds: ${JSON.stringify(seeds)}, logger: false, ${config} });
    cluster.onStatusChange((status) => status === 'stopped' && console.log(status));
    const signal = () => process.kill(process.pid, 'SIGTERM');
    ${code}`;
  const child = spawn(process.execPath, ['--input-type=module', '-e', program]);
  onTestFinished(() => void child.kill('SIGKILL'));
  let output = '';
  child.stdout.on('data', (chunk) => {
    output += chunk;
  });
  const [status, signal] = await once(child, 'close');
  return [...output.split('\n').filter(Boolean), signal ?? status];
}

test('a node with a peer stops, and then ends the process by the signal', async () => {
  expect(await run('signal();')).toEqual(['stopped', 'SIGTERM']);
});

test.for([
  ['has no peer', { hasPeer: false }],
  ['has `stopOnSignals: false`', { config: 'stopOnSignals: false' }],
] as const)('a node that %s does not listen', async ([, options]) => {
  expect(await run('signal();', options)).toEqual(['SIGTERM']);
});

/**
 * Defines `runJob`, whose one step calls the given function, and `listeners`, which prints the
 * numbers of listeners for SIGTERM and SIGINT.
 */
const JOBS = `const { defineKind, entities, memoryStore } = await import('chartmesh/durable');
  const { sequence } = await import('chartmesh/machine');
  let work;
  const machine = sequence().step('work', () => work()).done();
  const jobs = entities(cluster, defineKind({ name: 'jobs', machine }), { store: memoryStore() });
  const runJob = async (step = () => {}) => {
    work = step;
    await (await jobs.create(crypto.randomUUID(), {})).result();
  };
  const listeners = () => console.log(['SIGTERM', 'SIGINT'].map((name) => process.listenerCount(name)).join());
  const startOther = async (config) => {
    const other = createTestCluster();
    await other.start({ nodeName: 'b', host: '127.0.0.1', port: 0, ...config });
    return other;
  };`;

describe('a node without a peer', () => {
  const runAlone = (code: string, config = '') => run(JOBS + code, { hasPeer: false, config });

  test('lets its running step finish after SIGTERM, and then ends by that signal', async () => {
    const code = "await runJob(() => (signal(), sleep(200).then(() => console.log('finished'))));";
    expect(await runAlone(code)).toEqual(['finished', 'stopped', 'SIGTERM']);
  });

  test('listens only for SIGTERM, from its first attempt of a step until it stops', async () => {
    const code = `await jobs.started;
      listeners();
      await runJob(listeners);
      await runJob();
      listeners();
      await cluster.stop();
      listeners();`;
    expect(await runAlone(code)).toEqual(['0,0', '1,0', '1,0', 'stopped', '0,0', 0]);
  });

  test('is ended by SIGINT while it computes after a step', async () => {
    const code = "await runJob(); process.kill(process.pid, 'SIGINT'); for (;;);";
    expect(await runAlone(code)).toEqual(['SIGINT']);
  });

  test('with `stopOnSignals: false` is ended by SIGTERM while it computes after a step', async () => {
    const code = 'await runJob(); signal(); for (;;);';
    expect(await runAlone(code, 'stopOnSignals: false')).toEqual(['SIGTERM']);
  });

  test('also listens for SIGINT once it has met a peer, and stops only once', async () => {
    const code = `await runJob();
      await startOther({ seeds: [cluster.getLocalNodeId()], stopOnSignals: false });
      while (cluster.getConnectedNodes().length === 0) await sleep(5);
      await runJob(listeners);
      process.kill(process.pid, 'SIGINT');`;
    expect(await runAlone(code)).toEqual(['1,1', 'stopped', 'SIGINT']);
  });

  test('leaves no listener behind if it meets a peer after a step, and then stops', async () => {
    const code = `await runJob();
      const other = await startOther({ seeds: [cluster.getLocalNodeId()], stopOnSignals: false });
      while (cluster.getConnectedNodes().length === 0) await sleep(5);
      await Promise.all([cluster.stop(), other.stop()]);
      listeners();`;
    expect(await runAlone(code)).toEqual(['stopped', '0,0', 0]);
  });

  test('does not listen for SIGINT if it meets its first peer during the stop', async () => {
    const code = `await runJob(async () => {
        signal();
        while (cluster.ready().reason !== 'stopping') await sleep(5);
        await startOther({ seeds: [cluster.getLocalNodeId()], stopOnSignals: false });
        while (cluster.getConnectedNodes().length === 0) await sleep(5);
        listeners();
      });`;
    expect(await runAlone(code, 'leaveTimeoutMs: 60_000')).toEqual(['1,0', 'stopped', 'SIGTERM']);
  });

  test('listens again from its first attempt after a restart', async () => {
    const code = `await runJob();
      await cluster.stop();
      await cluster.start({ nodeName: 'a', host: '127.0.0.1', port: 0, logger: false });
      listeners();
      await runJob(listeners);
      signal();`;
    expect(await runAlone(code)).toEqual(['stopped', '0,0', '1,0', 'stopped', 'SIGTERM']);
  });

  test('no longer catches SIGINT once the other node of its process has stopped', async () => {
    const code = `const other = await startOther({ stopOnSignals: true });
      await runJob(listeners);
      await other.stop();
      listeners();
      signal();`;
    expect(await runAlone(code)).toEqual(['1,1', '1,0', 'stopped', 'SIGTERM']);
  });

  test('stops on SIGINT too if another node of its process listens for it', async () => {
    const code = `await startOther({ stopOnSignals: true });
      await runJob();
      process.kill(process.pid, 'SIGINT');`;
    expect(await runAlone(code)).toEqual(['stopped', 0]);
  });

  test("leaves SIGTERM to the application's own listener, and keeps running steps", async () => {
    const code = `process.on('SIGTERM', async () => {
        await runJob(listeners);
        console.log(cluster.ready().isReady);
        await cluster.stop();
        process.exit(7);
      });
      await runJob();
      signal();`;
    expect(await runAlone(code)).toEqual(['1,0', 'true', 'stopped', 7]);
  });

  test("reports no loss if the application's own listener exits after its jobs", async () => {
    const code = `process.stderr.write = (text) => process.stdout.write(text);
      process.on('SIGTERM', () => process.exit(7));
      await runJob();
      signal();`;
    expect(await runAlone(code)).toEqual([7]);
  });

  test('does not count a guest as a peer, and the guest does not listen', async () => {
    const code = `const { createGuest } = await import('chartmesh');
      await jobs.started;
      const guest = await createGuest({ seeds: [cluster.getLocalNodeId()] });
      work = listeners;
      await (await entities(guest, { name: 'jobs' }).create('j', {})).result();
      await cluster.stop();
      listeners();
      await guest.stop();`;
    expect(await runAlone(code)).toEqual(['1,0', 'stopped', '0,0', 0]);
  });
});

test("the application's own listener stays in charge, and is the only one", async () => {
  const code = `process.on('SIGTERM', async () => {
      console.log(process.listenerCount('SIGTERM'));
      await sleep(500);
      console.log(cluster.ready().isReady);
      process.exit(7);
    });
    signal();`;
  expect(await run(code)).toEqual(['1', 'true', 7]);
});

test("an exit in the application's own listener is reported if it loses actors", async () => {
  const code = `cluster.actors.behaviors.register('counter', () => 1);
    await cluster.actors.spawn('counter');
    process.stderr.write = (text) => process.stdout.write(text.slice(0, 57));
    process.on('SIGTERM', () => process.exit(0));
    signal();`;
  expect(await run(code)).toEqual(['chartmesh: the process exits before its node has stopped,', 0]);
});

test('the nodes of a process share one listener, which is removed when they have all stopped', async () => {
  const code = `const other = createTestCluster();
    await other.start({ nodeName: 'b', host: '127.0.0.1', port: 0, stopOnSignals: true });
    for (const each of [other, cluster]) {
      console.log(process.listenerCount('SIGTERM'));
      await each.stop();
    }
    console.log(process.listenerCount('SIGTERM'));`;
  expect(await run(code)).toEqual(['1', '1', 'stopped', '0', 0]);
});

test('with a listener of signal-exit, the node stops first, and then the hooks run', async () => {
  const code = `globalThis[Symbol.for('signal-exit emitter')] = { count: 1 };
    process.on('SIGTERM', function last() {
      if (process.listenerCount('SIGTERM') > 1) return;
      process.off('SIGTERM', last);
      console.log('hook');
      signal();
    });
    signal();`;
  expect(await run(code)).toEqual(['stopped', 'hook', 'SIGTERM']);
});

test.for([
  ['a service', "rows.ask('add')"],
  ['rooms that only this node serves', "lots.create('lot-' + row).then(() => sleep(1))"],
])(
  'a call of %s stays pending instead of being refused, so a loop skips nothing',
  async ([, call]) => {
    const code = `const { rooms } = await import('chartmesh/rooms');
    const { createMachine } = await import('xstate');
    const lots = rooms(cluster, { name: 'lots', machine: createMachine({}) });
    await lots.list();
    await cluster.actors.serve('rows', { add: () => sleep(1) });
    const rows = cluster.actors.service('rows');
    signal();
    for (let row = 0; row < 10_000; row += 1) await ${call}.catch(() => console.log('skipped'));`;
    expect(await run(code)).toEqual(['stopped', 'SIGTERM']);
  },
);

test('a call from before the signal stays pending too, so a script records no failure', async () => {
  const code = `await cluster.actors.serve('rows', { hang: () => new Promise(() => {}) });
    setTimeout(signal, 50);
    await cluster.actors.service('rows').ask('hang').catch(() => console.log('failed'));`;
  expect(await run(code, { config: 'leaveTimeoutMs: 200' })).toEqual(['stopped', 'SIGTERM']);
});

test("a key's `close` gets the errors of its own requests", async () => {
  const code = `const { Client, keyHandler, meshTransport, message, Node } = await import('chartmesh/sharding');
    const place = { transport: meshTransport(cluster), numShards: 4 };
    const add = (key) => new Client(place).key(key).request(message('add'), {});
    const close = () => add('total').catch(() => console.log('saved'));
    const node = new Node({ ...place, handler: keyHandler(() => ({ handle: () => {}, close })) });
    node.run();
    await node.started;
    await add('k');
    signal();`;
  expect(await run(code)).toEqual(['saved', 'stopped', 'SIGTERM']);
});

test('an HTTP request can finish reading a stream that has no timeout', async () => {
  const code = `const { createServer } = await import('node:http');
    await peer.actors.serve('rows', { async *all() { for (const row of [1, 2, 3]) yield sleep(300, row); } });
    await cluster.actors.service('rows').waitFor('all');
    const server = createServer(async (_, response) => {
      for await (const row of cluster.actors.service('rows').stream('all', null, { timeoutMs: Infinity })) {
        console.log(String(row));
        if (row === 1) signal();
      }
      response.end();
    }).listen(0, '127.0.0.1', () => fetch('http://127.0.0.1:' + server.address().port));`;
  const peer = `const peer = createTestCluster();
    await peer.start({ nodeName: 'b', host: '127.0.0.1', port: 0, seeds: [cluster.getLocalNodeId()], stopOnSignals: false });`;
  expect(await run(peer + code)).toEqual(['1', '2', '3', 'stopped', 'SIGTERM']);
});

test('an HTTP request and a call share the limit, and `ready` holds for that request', async () => {
  const code = `const { createServer } = await import('node:http');
    await cluster.actors.serve('rows', { hang: () => new Promise(() => {}) });
    process.on('warning', ({ message }) => /HTTP/.test(message) && console.log(message.slice(0, 44)));
    const server = createServer(async () => {
      cluster.actors.service('rows').ask('hang').catch(() => {});
      signal();
      while (!cluster.actor.getSnapshot().matches('stopping')) await sleep(5);
      console.log(server.listening || cluster.ready().isReady);
    }).listen(0, '127.0.0.1', () => fetch('http://127.0.0.1:' + server.address().port));`;
  const lines = await run(code, { config: 'leaveTimeoutMs: 1_500' });
  expect(lines.toSorted()).toEqual([
    '1 HTTP request did not finish within 1500 ms',
    'SIGTERM',
    'stopped',
    'true',
  ]);
});

test.for([
  ['', 'new Error("killed")', 'no failure'],
  ['atMostOnce: true', 'Object.assign(new Error(), { retryable: false })', 'failed'],
])(
  'an attempt with {%s} that throws %s after the signal ends with %s',
  async ([options, error, outcome]) => {
    const code = `const { defineKind, entities, memoryStore } = await import('chartmesh/durable');
    const { step } = await import('chartmesh/machine');
    const { setup } = await import('xstate');
    const convert = step(async () => {
      console.log('attempt');
      signal();
      await sleep(200);
      throw ${error};
    }, { ${options || 'retries: 0'} });
    const machine = setup({ actors: { convert }, actions: { fail: () => console.log('failed') } })
      .createMachine({ invoke: { id: 'convert', src: 'convert', onError: { actions: 'fail' } } });
    cluster.waitUntil(sleep(1_500));
    await entities(cluster, defineKind({ name: 'videos', machine }), { store: memoryStore() }).create('v');`;
    const failures = outcome === 'failed' ? ['failed'] : [];
    expect(await run(code)).toEqual(['attempt', ...failures, 'stopped', 'SIGTERM']);
  },
);
