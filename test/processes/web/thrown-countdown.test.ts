/** A game whose countdown throws, in real processes, with a page in Chromium behind nginx. */
import { buildSync } from 'esbuild';
import { expect, onTestFinished, test } from 'vitest';
import { runProgram } from '../../manual/pages/run-program.ts';
import { describeBrowser, openBrowser } from '../../support/browser.ts';
import { freePort } from '../../support/free-port.ts';
import { describeNginx, startNginx } from '../../support/nginx.ts';
import type { Program } from '../../support/program.ts';

const PAGE = `
  import { connect } from './src/client/index.ts';
  const quiz = connect('/api').entity('quizzes', 'friday');
  window.shown = [];
  quiz.subscribe(({ status, value, context }) => {
    const text = context ? value + ' ' + context.score : status;
    document.querySelector('output').textContent = text;
    if (context && shown.at(-1) !== text || shown.length > 0 && !context) shown.push(text);
  });
  for (const button of document.querySelectorAll('button')) {
    button.onclick = () => quiz.send({ type: button.textContent });
  }`;

const serverWith = (tally: string, script: string) => `
  import { createServer } from 'node:http';
  import { Cluster } from 'chartmesh';
  import { rooms } from 'chartmesh/rooms';
  import { expose, toNode, web } from 'chartmesh/web';
  import { assign, createMachine } from 'xstate';

  const [port, httpPort, seeds] = process.argv.slice(2);
  await Cluster.start({
    nodeName: 'quiz', host: '127.0.0.1', port: Number(port), seeds, stopOnSignals: true,
    clusterSecret: 'a secret of thirty-two characters or more', leaveTimeoutMs: 30_000,
  });
  function tally({ context }) { return ${tally}; }
  const machine = createMachine({
    context: { score: 0 },
    initial: 'lobby',
    on: { answer: { actions: assign({ score: ({ context }) => context.score + 1 }) } },
    states: {
      lobby: { on: { begin: 'asking' } },
      asking: { after: { 500: 'results' } },
      results: { entry: assign(tally) },
    },
  });
  const quizzes = rooms(Cluster, { name: 'quizzes', machine, ifThrows: 'keep' });
  await quizzes.create('friday');
  const api = web({
    caller: () => ({ id: 'ann' }),
    kinds: {
      quizzes: expose(quizzes, {
        read: () => true,
        send: () => true,
        events: { begin: null, answer: null },
        view: ({ context }) => ({ score: context.score }),
      }),
    },
  });
  const html = ${JSON.stringify(`<output></output><button>begin</button><button>answer</button><script>${script}</script>`)};
  const route = (request) => new URL(request.url).pathname.startsWith('/api/')
    ? api(request)
    : new Response(html, { headers: { 'content-type': 'text/html' } });
  await quizzes.list();
  createServer(toNode(route)).listen(Number(httpPort), '127.0.0.1', () => console.log('ready'));`;

describeBrowser('a game room whose delayed transition throws', () => {
  describeNginx('behind nginx', () => {
    test("with `ifThrows: 'keep'`, the room keeps its state, and the game continues once the fix is deployed", {
      timeout: 240_000,
    }, async () => {
      const stdin = { contents: PAGE, resolveDir: process.cwd() };
      const script = String(buildSync({ stdin, bundle: true, write: false }).outputFiles[0]?.text);
      const places = await Promise.all(
        [0, 1].map(async () => ({ node: await freePort(), http: await freePort() })),
      );
      const seeds = places.map(({ node }) => `127.0.0.1:${node}`).join();
      async function start(tally: string, { node, http }: (typeof places)[number]) {
        const program = runProgram(serverWith(tally, script), {
          args: [`${node}`, `${http}`, seeds],
        });
        await program.until(/ready/);
        return program;
      }
      const broken: Program[] = [];
      for (const place of places)
        broken.push(await start('{ score: context.bonus.at(-1) }', place));
      const servers = places.map(({ http }) => `server 127.0.0.1:${http} max_fails=0;`);
      const url = await startNginx(`
        upstream quiz { ${servers.join(' ')} }
        server { listen 80; location / { proxy_pass http://quiz; } }`);

      const browser = await openBrowser();
      onTestFinished(() => browser.close());
      const page = await browser.newPage();
      page.setDefaultTimeout(60_000);
      await page.goto(url);
      const sees = (text: string) => page.getByText(text, { exact: true }).waitFor();
      async function click(name: string, result: string): Promise<void> {
        await page.getByRole('button', { name }).click();
        await sees(result);
      }
      await sees('lobby 0');
      await click('answer', 'lobby 1');
      await click('begin', 'asking 1');
      await expect
        .poll(() => broken.map(({ stderr }) => stderr).join())
        .toMatch(/ROOM_THREW.*"quizzes\/friday".*xstate\.after\.500.*at .*tally.*program\.mjs:\d+/);
      await click('answer', 'asking 2');

      for (const [index, place] of places.entries()) {
        broken[index]?.child.kill('SIGTERM');
        expect(await broken[index]?.exit()).toBe(0);
        await start('{ score: context.score + 10 }', place);
      }
      await sees('results 12');
      expect(await page.evaluate('shown')).toEqual([
        'lobby 0',
        'lobby 1',
        'asking 1',
        'asking 2',
        'results 12',
      ]);
    });
  });
});
