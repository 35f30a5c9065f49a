/** examples/answers as real processes, with a model whose words the test writes. */
import { once } from 'node:events';
import { cpSync, writeFileSync } from 'node:fs';
import { createServer, type ServerResponse } from 'node:http';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, onTestFinished } from 'vitest';
import { LAST_RELEASE, releaseFolder } from '../../harness/release.mjs';
import { replaced, sourceOf } from '../manual/programs/load-source.ts';
import { installedProject } from '../package/framework-project.ts';
import { packedTarball, ROOT } from '../package/packed.ts';
import { freePort } from '../support/free-port.ts';
import { Program } from '../support/program.ts';

/** The files of the example and of its platform, in a project that has their packages. */
export function answersProject() {
  const root = installedProject(packedTarball().path, 'module', 'examples/answers/package.json');
  const filter = (path: string) => !/answers\/(node_modules|dist)$/.test(path);
  for (const name of ['answers', 'services/platform'])
    cpSync(join(ROOT, 'examples', name), join(root, name), { recursive: true, filter });
  const cwd = join(root, 'answers');
  const write = (name: string, text: string) => writeFileSync(join(cwd, name), text);
  const run = (args: readonly string[], env: Record<string, string> = {}) => {
    const program = new Program(args, { cwd, env: { ...process.env, NODE_ENV: '', ...env } });
    onTestFinished(() => program.dispose());
    return program;
  };
  return { cwd, write, run };
}

/** Each call of the model is a response, which the test finds by its prompt. */
async function startProvider() {
  const [port, calls] = [await freePort(), new Map<string, ServerResponse>()];
  /** The prompt of each call, including repetitions. */
  const runs: string[] = [];
  const server = createServer(({ url = '' }, response) => {
    runs.push(url.slice(1));
    calls.set(url.slice(1), response);
  });
  await once(server.listen(port, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close().closeAllConnections());
  const mock = replaced(
    replaced(sourceOf('examples/answers/mock.ts'), 'signal }: Call', 'signal, prompt }: Call'),
    'for (const word of TEXT.split(/(?= )/)) yield await sleep(400, word, { signal });',
    `const { body } = await fetch('http://127.0.0.1:${port}/' + prompt.findLast(({ role }) => role === 'user').content[0].text, { signal });
    yield* body.pipeThrough(new TextDecoderStream());`,
  );
  const callOf = async (prompt: string) => {
    await expect.poll(() => calls.has(prompt), { interval: 10 }).toBe(true);
    return calls.get(prompt) as ServerResponse;
  };
  return { mock, runs, calls, callOf };
}

/** Starts a cluster whose seed is a node of the previous release. */
export async function startAnswers() {
  const [project, provider] = [answersProject(), await startProvider()];
  const release = JSON.stringify(pathToFileURL(join(releaseFolder(LAST_RELEASE), 'dist/index.js')));
  const onOld = (source: string) =>
    source.replace("'chartmesh'", release).replace('./node.ts', './old-node.ts');
  project.write('mock.ts', provider.mock);
  const node = replaced(sourceOf('examples/answers/node.ts'), 'host:', 'stopOnSignals: true, $&');
  project.write('old-node.ts', onOld(node));
  project.write(
    'seed.ts',
    "await (await import('./old-node.ts')).startNode(); console.log('ready');",
  );
  const seedPort = await freePort();
  const seeds = [`127.0.0.1:${seedPort}`];
  const start = async (file: string, name: string, httpPort = 0, flags: string[] = []) => {
    const port = file === 'seed.ts' ? seedPort : await freePort();
    const program = project.run([...flags, file], {
      ...{ NODE_NAME: name, NODE_PORT: `${port}`, HTTP_PORT: `${httpPort}` },
      ...{ SEEDS: seeds.join(), CHARTMESH_SECRET: 'the secret of the example with answers' },
    });
    if (port !== seedPort) seeds.push(`127.0.0.1:${port}`);
    await program.until(/ready/);
    return program;
  };
  await start('seed.ts', 'seed');
  return { ...project, ...provider, onOld, start };
}
