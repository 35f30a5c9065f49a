// Stored events a second: programs with the same load take turns in short slices.
import pg from 'pg';
import { withProcesses } from '../../campaigns/support/fleet.mjs';
import { median } from '../support/rounds.mjs';

const WARM_UP_MS = 3_000;
/** Until V8 has compiled all that an event needs. Slow programs are done after three runs. */
const WARM_UP_EVENTS = 50_000;
const MAX_WARM_UPS = 3;
const FIGURES = ['perSecond', 'p50Ms', 'cpuUs'];

/**
 * @param {{ name: string, file: string, options: object }[]} options.programs The first is a node.
 * @param {string[]} [options.more] Further figures that the programs report.
 * @returns {Promise<object[]>} For each program and number of callers the medians of all rounds,
 *   and in `rounds` the figures of each.
 */
export async function measureRates({ server, programs, callers, rounds, ms, more = [] }) {
  return withProcesses(async (boot) => {
    const most = Math.max(...callers);
    const running = [];
    // The bare clients write records of the size that the first program writes.
    let bodyBytes;
    for (const { name, file, options, before } of programs) {
      const program = boot(name, new URL(file, import.meta.url), before);
      await program.start({ nodeName: 'bench' }, options);
      for (let events = 0, run = 0; events < WARM_UP_EVENTS && run < MAX_WARM_UPS; run += 1) {
        events += (await program.ask('run', most, WARM_UP_MS, bodyBytes)).count;
      }
      bodyBytes ??= await meanBody(server);
      running.push(program);
    }
    const found = callers.flatMap((count) =>
      running.map((program) => ({ count, program, all: [] })),
    );
    for (let round = 0; round < rounds; round += 1) {
      for (const { count, program, all } of found) {
        // Other numbers of callers take other ways through the code.
        if (round === 0) await program.ask('run', count, ms, bodyBytes);
        all.push(await program.ask('run', count, ms, bodyBytes));
      }
    }
    return found.map(({ count, program, all }) => {
      const lists = [...FIGURES, ...more].map((figure) => [
        figure,
        all.map((each) => each[figure]),
      ]);
      return {
        callers: count,
        program: program.name,
        ...Object.fromEntries(lists.map(([figure, list]) => [figure, median(list)])),
        rounds: Object.fromEntries(lists),
      };
    });
  });
}

/** The median of the ratios within each round, and their range. Null without either program. */
export function ratioOf(rows, figure, callers, program, base) {
  const [own, other] = [program, base].map(
    (name) => rows.find((row) => row.program === name && row.callers === callers)?.rounds[figure],
  );
  if (own === undefined || other === undefined) return null;
  const ratios = own.map((value, round) => value / other[round]);
  return { measured: median(ratios), from: Math.min(...ratios), to: Math.max(...ratios) };
}

async function meanBody(server) {
  const client = new pg.Client(server.options);
  await client.connect();
  const text = 'select avg(length(body))::integer as bytes from chartmesh_entity';
  const { rows } = await client.query(text);
  await client.end();
  return rows[0].bytes;
}
