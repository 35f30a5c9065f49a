// Measures stored events per second. The compared programs get the same load, and run alternately
// in short time slices.
import pg from 'pg';
import { withProcesses } from '../../harness/fleet.mjs';
import { median } from '../support/rounds.mjs';

const WARM_UP_MS = 3_000;
/** Bounds the warm-up on a slow machine. */
const MAX_WARM_UPS = 20;
const FIGURES = ['perSecond', 'p50Ms', 'cpuUs'];

/**
 * @param {{ name: string, file: string, options: object }[]} options.programs The first is a node.
 * @param {string[]} [options.more] Further figures that the programs report.
 * @param {number} [options.warmUpCount] The first program's events until V8 has compiled its code.
 * @returns {Promise<object[]>} For each program and number of callers the medians of all rounds,
 *   and in `rounds` the figures of each.
 */
export async function measureRates({
  server,
  programs,
  callers,
  rounds,
  ms,
  more = [],
  warmUpCount = 50_000,
}) {
  return withProcesses(async (boot) => {
    const running = [];
    for (const { name, file, options, before } of programs) {
      const program = boot(name, new URL(file, import.meta.url), before);
      await program.start({ nodeName: 'bench' }, options);
      running.push(program);
    }
    const bodyBytes = await warmUp(running, Math.max(...callers), warmUpCount, server);
    const found = callers.flatMap((count) =>
      running.map((program) => ({ count, program, all: [] })),
    );
    for (let round = 0; round < rounds; round += 1) {
      for (const { count, program, all } of inTurn(found, round)) {
        // Warms up once for each number of callers, because each takes different paths through the
        // code.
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

/** Reverses the order in every other round, so that no program always follows the same one. */
const inTurn = (list, round) => (round % 2 === 0 ? list : list.toReversed());

/**
 * Warms up all programs alternately, because a program that was idle for minutes would be slower
 * afterwards. Returns the size of the first program's records, so that the baselines can write rows
 * of the same size.
 */
async function warmUp(programs, callers, wanted, server) {
  let bodyBytes;
  for (let done = 0, round = 0; done < wanted && round < MAX_WARM_UPS; round += 1) {
    for (const program of inTurn(programs, round)) {
      const { count } = await program.ask('run', callers, WARM_UP_MS, bodyBytes);
      if (program === programs[0]) done += count;
      bodyBytes ??= await meanBody(server);
    }
  }
  return bodyBytes;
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
