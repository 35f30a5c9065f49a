/** The manual's programs, the type tests and the HTTP routes of 0.2.0, on today's package. */
import { cpSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { releaseFolder } from '../../campaigns/support/release.mjs';
import { type Consumer, installConsumer, packTarball } from '../package/packed.ts';
import { freePort } from '../support/free-port.ts';
import { Program } from '../support/program.ts';
import { describeRelease } from './release.ts';

const OLD = '121bcbef';
const folder = releaseFolder(OLD);

/** The recipes that need no database server. */
const RECIPES = [
  ...['agent', 'approval', 'child-workflows', 'debounce', 'erasure', 'fan-out', 'pause'],
  ...['retry', 'saga', 'schedule', 'upgrading', 'webhook'],
];

const SERVER = `
  import { createServer } from 'node:http';
  import { toNode } from 'chartmesh/web';
  import { api, port } from './api.mjs';
  createServer(toNode(api)).listen(port, '127.0.0.1', () => console.log('listening'));`;

/** The first block in this language, on a page of the release, that contains these words. */
function releasedBlock(page: string, language: string, words = ''): string {
  const text = readFileSync(join(folder, 'docs', `${page}.md`), 'utf8');
  const blocks = [...text.matchAll(/^```(\w*)\n(.*?)^```$/gms)];
  const [, , code] = blocks.find((each) => each[1] === language && each[2]?.includes(words)) ?? [];
  if (code === undefined) throw new Error(`${page} has no block in ${language} with '${words}'`);
  return code;
}

describeRelease(OLD, 'the manual of release', () => {
  let consumer: Consumer;
  beforeAll(() => {
    const tarball = packTarball();
    consumer = installConsumer(tarball.path);
    tarball.remove();
    for (const file of ['subscription.mjs', 'payment.mjs']) {
      consumer.write(file, releasedBlock('machines', 'js', `// ${file}`));
    }
  });
  afterAll(() => consumer?.remove());

  function start(source: string, env = {}): Program {
    consumer.write('main.mjs', source);
    const options = { cwd: consumer.folder, env: { ...process.env, ...env } };
    const program = new Program(['--test-reporter=tap', 'main.mjs'], options);
    onTestFinished(() => program.dispose());
    return program;
  }

  /** Ignores stderr, where a later release may report more. */
  async function outputOf(source: string): Promise<string> {
    const program = start(source);
    expect(await program.exit(), program.log).toBe(0);
    return program.stdout;
  }

  test.each(RECIPES)('its recipe %s prints the same', async (name) => {
    const page = `recipes/${name}`;
    expect(await outputOf(releasedBlock(page, 'js'))).toBe(releasedBlock(page, 'text'));
  });

  test('its sorted list prints the same', async () => {
    expect(await outputOf(releasedBlock('lists', 'js', 'cups tea'))).toBe('cups tea\n');
  });

  test.each(['SimulatedClock()', 'withDeferred(payment)'])(
    'its test in plain XState with %s passes',
    async (words) => expect(await outputOf(releasedBlock('machines', 'js', words))).toBe(''),
  );

  test('its scenario of `explore` passes', async () => {
    const scenario = releasedBlock('explore', 'js', '// subscription.test.mjs');
    expect(await outputOf(scenario)).toMatch(/^# pass 1$/m);
  });

  // machine.ts adds to the interface `Kinds`, so it is a program of its own.
  test.each([
    ['kinds', { include: ['types'], exclude: ['types/machine.ts'] }],
    ['machines', { include: ['types/machine.ts', 'types/mistake.ts'] }],
  ])('its tests of the types of %s compile', (_, files) => {
    cpSync(join(folder, 'test/types'), join(consumer.folder, 'types'), { recursive: true });
    consumer.write('types/mistake.ts', 'export default unknownName;');
    const config = { extends: join(folder, 'tsconfig.json'), compilerOptions: { paths: {} } };
    consumer.write('tsconfig.json', JSON.stringify({ ...config, exclude: [], ...files }));
    // TS2578 marks a line that the release refused. Accepting it breaks no program.
    const errors = consumer.tsc().filter((line) => !line.includes('TS2578'));
    expect(errors).toEqual([expect.stringContaining("'unknownName'")]);
  });

  test('its web handler answers the three routes as before', async () => {
    cpSync(join(folder, 'examples/frameworks/api.mjs'), join(consumer.folder, 'api.mjs'));
    const [PORT, CLUSTER_PORT] = [`${await freePort()}`, `${await freePort()}`];
    await start(SERVER, { PORT, CLUSTER_PORT }).until(/^listening$/m);
    const post = async (route: string, body: object, user = 'ann') => {
      const response = await fetch(`http://127.0.0.1:${PORT}/api/${route}`, {
        method: 'POST',
        headers: { 'content-type': 'application/json', 'x-user': user },
        body: JSON.stringify(body),
      });
      const lines = (await response.text()).split('\n').filter((line) => line !== '');
      return [response.status, ...lines.map((line) => JSON.parse(line.replace(/^data:/, '')))];
    };
    const entity = { kind: 'counters', key: 'ann' };
    const add = { ...entity, event: { type: 'add' }, once: 'first', as: 'ann' };
    const stateWith = (count: number) => ({
      ...{ status: 'active', life: expect.any(String), revision: expect.any(Number) },
      ...{ value: {}, context: { count }, tags: [], can: ['add'], delays: {} },
    });

    expect(await post('create', entity)).toMatchObject([
      200,
      { caller: 'ann', state: stateWith(0) },
    ]);
    const added = [200, { caller: 'ann', state: stateWith(1) }];
    expect([await post('ask', add), await post('ask', add)]).toMatchObject([added, added]);
    expect((await post('watch', { entities: [entity], poll: true })).slice(0, 3)).toMatchObject([
      200,
      { type: 'hello', caller: 'ann', now: expect.any(Number), pingMs: expect.any(Number) },
      { type: 'state', ...entity, state: stateWith(1) },
    ]);
    expect(await post('ask', add, '')).toMatchObject([
      401,
      { error: { reason: 'unauthenticated', delivered: 'no' } },
    ]);
  });
});
