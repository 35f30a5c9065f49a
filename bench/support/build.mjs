// The build that a program measures: today's, or that of the release in `BENCH_DIST`, a file URL.
const dist = process.env.BENCH_DIST ?? new URL('../../dist/', import.meta.url);
export const load = (file) => import(new URL(file, dist).href);

export const { defineKind, entities, postgresStore } = await load('durable/index.js');
export const { cron, limit, reply, sequence, step } = await load('machine.js');
export const { LocalCluster, systemPorts } = await load('parts.js');
