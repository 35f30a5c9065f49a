// The workload of both compared programs, chartmesh and DBOS. They share the example's mock model,
// its call of the AI SDK and its table of messages.
import { readdirSync, readFileSync } from 'node:fs';
import { setImmediate, setTimeout as sleep } from 'node:timers/promises';
import { runCommands } from '../durable/commands.mjs';

const TOKEN_BYTES = 4;
/**
 * An answer that is not paced arrives in pieces of this size. With single tokens, the work of the
 * AI SDK would dominate the measurement.
 */
const BULK_BYTES = 2_000;

/** PostgreSQL compresses large values, so the text is real prose: the manual, as ASCII. */
const DOCS = new URL('../../docs/entities/', import.meta.url);
const PROSE = readdirSync(DOCS)
  .filter((name) => name.endsWith('.md'))
  .map((name) => readFileSync(new URL(name, DOCS), 'utf8').replace(/^```[\s\S]*?^```|^\|.*/gm, ''))
  .join(' ')
  .replace(/[^!-~]+/g, ' ');

let offset = 0;
function prose(bytes) {
  offset = (offset + 7_919) % (PROSE.length - bytes);
  return PROSE.slice(offset, offset + bytes);
}

/**
 * Runs the commands of the parent process. `start` resolves to a function that asks a question, and
 * resolves to the text that a page shows at the end, with its counts.
 */
export function serveTurns(start) {
  let ask;
  let next;

  async function* answer() {
    const { text, answerMs } = next;
    const size = answerMs > 0 ? TOKEN_BYTES : BULK_BYTES;
    const startedAt = performance.now();
    for (let at = 0; at < text.length; at += size) {
      const waitMs = startedAt + (answerMs * at) / text.length - performance.now();
      // A model that is behind its schedule must not block the event loop.
      await (waitMs > 0 ? sleep(waitMs) : setImmediate());
      yield text.slice(at, at + size);
    }
  }

  runCommands({
    async start(config, options) {
      const { host, user, database } = options.postgres;
      process.env.DATABASE_URL = `postgres://${user}@localhost/${database}?host=${host}`;
      const example = (file) => import(new URL(`example/${file}`, options.importer).href);
      const { pool, services } = await example('services.ts');
      await (await example('transcript.ts')).createTable(pool);
      services.model = (await example('mock-model.ts')).mockModel(answer);
      ask = await start({ ...options, config, example, pool, services });
      return '';
    },
    async turn(chat, { questionBytes, answerBytes, answerMs }) {
      next = { text: prose(answerBytes), answerMs };
      const before = process.cpuUsage();
      const { text, ...counts } = await ask(`ann:${chat}`, prose(questionBytes));
      const { user, system } = process.cpuUsage(before);
      if (text !== next.text) throw new Error(`${chat}: the page shows a wrong text`);
      return { ...counts, nodeMs: (user + system) / 1_000 };
    },
  });
}
