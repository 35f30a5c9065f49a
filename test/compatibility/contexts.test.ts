/** Programs for 1.1.0 that pass an `AsyncLocalStorage` store along within one event or request. */
import { expect, test } from 'vitest';
import { resultsOf } from './outputs.ts';
import { describeRelease } from './release.ts';

const OLD = '1.1.0';

const program = (code: string) => `
import { AsyncLocalStorage } from 'node:async_hooks';
import { connect } from 'chartmesh/client';
import { defineKind, entities, memoryStore } from 'chartmesh/durable';
import { step } from 'chartmesh/machine';
import { createTestCluster } from 'chartmesh/testing';
import { expose, web } from 'chartmesh/web';
import { assign, createMachine, setup } from 'xstate';
const tenant = new AsyncLocalStorage();
const enter = () => (tenant.enterWith('acme'), true);
let see;
const seen = new Promise((resolve) => {
  see = () => (resolve(tenant.getStore() ?? 'none'), {});
});
const cluster = createTestCluster();
await cluster.start({ nodeName: 'a', host: '127.0.0.1', port: 0, store: memoryStore() });
const serve = (machine, options) =>
  entities(cluster, defineKind({ name: 'things', machine, ...options }));
${code}
const result = await seen;
await cluster.stop();
setImmediate(() => process.exit());`;

const stepAfter = (go: string, run: string, onDone = '{}') => `
const thing = await serve(setup({ actors: { work: step(async () => ${run}) } }).createMachine({
  initial: 'idle',
  states: {
    idle: { on: { go: { target: 'busy', ...${go} } } },
    busy: { invoke: { id: 'work', src: 'work', onDone: ${onDone} } },
  },
})).create('k');
await thing.ask({ type: 'go' });`;

const PROGRAMS = {
  'a step sees the store of a guard': stepAfter('{ guard: enter }', 'see()'),
  'a step sees the store of an action': stepAfter('{ actions: enter }', 'see()'),
  'the `assign` of `onDone` sees the store of its step': stepAfter(
    '{}',
    'enter()',
    '{ actions: assign(see) }',
  ),
  'the action of the event that creates an entity sees the store of the entry action': `
    const machine = createMachine({ entry: enter, on: { go: { actions: see } } });
    await serve(machine, { input: () => ({}) }).get('k').ask({ type: 'go' });`,
  '`view` sees the store of `caller`': `
    const things = serve(createMachine({}));
    await things.create('k');
    const kinds = { things: expose(things, { read: () => true, view: see }) };
    const api = web({ caller: () => enter() && { id: 'ann' }, kinds });
    const fetch = (...args) => api(new Request(...args));
    connect('http://127.0.0.1', { fetch }).entity('things', 'k').subscribe(() => {});`,
  'a subscriber of `events$` sees the store of the method that has thrown': `
    cluster.events$.subscribe(({ type }) => type === 'service.threw' && see());
    await cluster.actors.serve('shop', { pay: () => enter() && undefined.field });
    await cluster.actors.service('shop').ask('pay').catch(() => {});`,
};

describeRelease(OLD, 'today and on release', () => {
  test.for(Object.entries(PROGRAMS))('%s', ([, code]) => {
    expect(resultsOf(OLD, program(code))).toEqual(['acme', 'acme']);
  });
});
