// Runs one chat turn as a DBOS workflow, which stores each piece of the streamed answer.
import { serveTurns } from './turns.mjs';

/**
 * Tokens are written in batches, because a write for each token would be unfair to DBOS. chartmesh
 * updates a browser page at the same interval.
 */
const BATCH_MS = 50;

serveTurns(async ({ importer, pool, services }) => {
  const { load } = await import(importer);
  const { DBOS } = await load('@dbos-inc/dbos-sdk');
  const { callModel, model, tools, transcript } = services;

  async function think(chat) {
    const rows = await transcript.load(chat, { turn: 1, position: 0 }, 1);
    let [text, sent, writes] = ['', 0, Promise.resolve()];
    const flush = () => {
      const delta = text.slice(sent);
      sent = text.length;
      if (delta !== '') writes = writes.then(() => DBOS.writeStream('text', delta));
    };
    const onText = (soFar) => {
      text = soFar;
    };
    const timer = setInterval(flush, BATCH_MS);
    const call = { model, tools, messages: rows.map(({ message }) => message), onText };
    const message = await callModel({ ...call, signal: new AbortController().signal });
    clearInterval(timer);
    flush();
    await writes;
    await transcript.save(chat, { turn: 1, position: 1 }, message);
  }

  const turn = DBOS.registerWorkflow(
    async (chat, content) => {
      const saveQuestion = async () => {
        await transcript.save(chat, { turn: 1, position: 0 }, { role: 'user', content });
      };
      await DBOS.runStep(saveQuestion, { name: 'saveQuestion' });
      await DBOS.runStep(() => think(chat), { name: 'think' });
      await DBOS.closeStream('text');
    },
    { name: 'turn' },
  );
  DBOS.setConfig({
    name: 'bench',
    systemDatabasePool: pool,
    logLevel: 'error',
    runAdminServer: false,
    enableOTLP: false,
  });
  await DBOS.launch();

  return async (chat, question) => {
    const handle = await DBOS.startWorkflow(turn)(chat, question);
    const page = { text: '', updates: 0, pageBytes: 0 };
    for await (const delta of DBOS.readStream(handle.workflowID, 'text')) {
      page.text += delta;
      page.updates += 1;
      // The shortest server-sent event that carries the piece.
      page.pageBytes += Buffer.byteLength(`data: ${JSON.stringify(delta)}\n\n`);
    }
    await handle.getResult();
    return page;
  };
});
