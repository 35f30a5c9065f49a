/**
 * The manual's programs, the type tests and the HTTP routes of the last release, on today's
 * package.
 */
import { cpSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { transformSync } from 'esbuild';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { LAST_RELEASE, releaseFolder } from '../../harness/release.mjs';
import { type Consumer, installConsumer, packedTarball } from '../package/packed.ts';
import { freePort } from '../support/free-port.ts';
import { describePostgres, PostgresServer } from '../support/postgres-server.ts';
import { Program } from '../support/program.ts';
import { describeLastRelease } from './release.ts';
import { upgraded } from './upgrade-steps.ts';

const folder = releaseFolder(LAST_RELEASE);

/** The recipes that need no database server. */
const RECIPES = [
  ...['approval', 'child-workflows', 'debounce', 'erasure', 'fan-out', 'pause'],
  ...['retry', 'saga', 'schedule', 'webhook'],
];
/** The recipes that need PostgreSQL. */
const POSTGRES_RECIPES = ['archive', 'own-tables', 'reports'];

const SERVER = `
  import { createServer } from 'node:http';
  import { toNode } from 'chartmesh/web';
  import { api, port } from './api.mjs';
  createServer(toNode(api)).listen(port, '127.0.0.1', () => console.log('listening'));`;

/** The first block in this language on a page of the release. */
function releasedBlock(page: string, language: string): string {
  const text = readFileSync(join(folder, 'docs', `${page}.md`), 'utf8');
  const blocks = [...text.matchAll(/^```(\w*)\n(.*?)^```$/gms)];
  const [, , code] = blocks.find((each) => each[1] === language) ?? [];
  if (code === undefined) throw new Error(`${page} has no block in ${language}`);
  return code;
}

describeLastRelease('the manual of release', () => {
  let consumer: Consumer;
  beforeAll(() => {
    consumer = installConsumer(packedTarball().path, ['pg']);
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
  async function outputOf(source: string, env = {}): Promise<string> {
    const program = start(source, env);
    expect(await program.exit(), program.log).toBe(0);
    return program.stdout;
  }

  async function expectRecipe(name: string, env = {}): Promise<void> {
    const page = `recipes/${name}`;
    const source = upgraded(releasedBlock(page, 'ts'));
    const { code } = transformSync(source, { loader: 'ts' });
    expect(await outputOf(code, env)).toBe(releasedBlock(page, 'text'));
  }

  test.each(RECIPES)('its recipe %s prints the documented output on today’s package', (name) =>
    expectRecipe(name),
  );

  describePostgres('on PostgreSQL', () => {
    test.each(POSTGRES_RECIPES)(
      'its recipe %s prints the documented output on today’s package',
      async (name) => {
        const server = await PostgresServer.start();
        onTestFinished(() => server.stop());
        const { host, user } = server.options;
        await expectRecipe(name, { PG_URL: `postgres://${user}@/postgres?host=${host}` });
      },
    );
  });

  // machine.ts adds to the interface `Kinds`, so it is a program of its own.
  test.each([
    ['kinds', { include: ['types'], exclude: ['types/machine.ts'] }],
    ['machines', { include: ['types/machine.ts', 'types/mistake.ts'] }],
  ])('its type tests for %s compile against today’s package', (_, files) => {
    const types = join(consumer.folder, 'types');
    cpSync(join(folder, 'test/types'), types, { recursive: true });
    for (const name of readdirSync(types).filter((each) => each.endsWith('.ts')))
      consumer.write(`types/${name}`, upgraded(readFileSync(join(types, name), 'utf8')));
    consumer.write('types/mistake.ts', 'export default unknownName;');
    const config = { extends: join(folder, 'tsconfig.json'), compilerOptions: { paths: {} } };
    consumer.write('tsconfig.json', JSON.stringify({ ...config, exclude: [], ...files }));
    // TS2578 (an unused `@ts-expect-error`) marks a line that the release rejected and today's
    // types accept. That breaks no program.
    const errors = consumer.tsc().filter((line) => !line.includes('TS2578'));
    expect(errors).toEqual([expect.stringContaining("'unknownName'")]);
  });

  test('its example web handler answers `create`, `ask` and `watch` on today’s package as it did in the release', async () => {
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
