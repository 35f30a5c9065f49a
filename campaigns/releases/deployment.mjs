// One run of a plan on real processes.
import { randomUUID } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as wait } from 'node:timers/promises';
import { readNotes } from './ledger.mjs';
import { measure, queuedCalls } from './measure.mjs';
import { STOPS } from './plan.mjs';

const POLL_MS = 250;

export class Deployment {
  #pool;
  #folder;
  #run;
  #callers;
  /** The replicas of the plan, and then those that join later. */
  #replicas;
  #started = 0;
  /** The replicas whose nodes were told to stop, each with the kind of that stop. */
  #leaving = new Map();
  #stops = [];

  /** `buildOf` returns the folder of the build for 'callers', 'replica-0' and so on. */
  constructor(plan, buildOf, pool, scratch) {
    this.#pool = pool;
    this.#folder = mkdtempSync(join(scratch, 'run-'));
    this.#run = {
      plan,
      config: { clusterSecret: randomUUID(), heartbeatIntervalMs: plan.heartbeatIntervalMs },
      ledger: join(this.#folder, 'ledger'),
      database: join(this.#folder, 'entities.db'),
    };
    writeFileSync(this.#run.ledger, '');
    const joins = plan.disturbances.filter(({ kind }) => kind === 'join').length;
    this.#callers = pool.take('callers', buildOf('callers'));
    this.#replicas = Array.from({ length: plan.replicas + joins }, (_, index) =>
      pool.take('replica', buildOf(`replica-${index}`)),
    );
  }

  async prepare() {
    const run = this.#run;
    const [seed] = await Promise.all([
      this.#callers.ask('start', run),
      ...this.#replicas.map((replica) => replica.ask('load', run.plan)),
    ]);
    run.config.seeds = [seed];
    const starts = Array.from({ length: run.plan.replicas }, () => this.#startReplica());
    const [addresses] = await Promise.all(starts);
    await this.#callers.ask('prepare', { run, addresses });
  }

  /** `cpuWait` is the largest share of the run for which one of its processes waited for a core. */
  async play() {
    const { plan, ledger } = this.#run;
    const members = [this.#callers, ...this.#replicas];
    const readWaits = () => members.map((member) => member.waitedForCpuMs());
    const [beganAt, waitsBefore] = [Date.now(), readWaits()];
    // A process that exits takes its counter with it.
    const reader = setInterval(readWaits, POLL_MS);
    const disturbed = Promise.all(plan.disturbances.map((each) => this.#disturb(each)));
    const timeUp = wait(plan.endMs, undefined, { ref: false });
    try {
      const [{ calls, visits }] = await Promise.all([
        this.#callers.ask('play'),
        Promise.race([disturbed, timeUp]),
      ]);
      const isQueueEmpty = () => queuedCalls(plan, calls, readNotes(ledger)) === 0;
      while (Date.now() < beganAt + plan.endMs && !isQueueEmpty()) await wait(POLL_MS);
      const endedAt = Date.now();
      const crashed = this.#replicas.filter((replica) => this.#hasCrashed(replica));
      const seen = { beganAt, endedAt, calls, visits, stops: this.#stops, crashes: crashed.length };
      const waits = readWaits().map((waitedMs, index) => waitedMs - waitsBefore[index]);
      return {
        measures: measure(plan, seen, readNotes(ledger)),
        cpuWait: Math.max(...waits) / Math.max(endedAt - beganAt, plan.loadMs),
        errors: crashed.map(({ status, stderr }) => `A replica ended with ${status}: ${stderr}`),
      };
    } finally {
      clearInterval(reader);
    }
  }

  async finish() {
    await this.#pool.giveBack(this.#callers);
    await Promise.all(
      this.#replicas.map((replica) =>
        this.#leaving.get(replica) === 'signal'
          ? replica.kill('SIGKILL')
          : this.#pool.giveBack(replica),
      ),
    );
    rmSync(this.#folder, { recursive: true, force: true, maxRetries: 3 });
  }

  /** Ends a run that has failed, whose processes are in an unknown state. */
  abort() {
    for (const member of [this.#callers, ...this.#replicas]) member.kill('SIGKILL');
  }

  #startReplica() {
    const index = this.#started++;
    return this.#replicas[index].ask('start', { run: this.#run, index });
  }

  #hasCrashed(replica) {
    const isExpected = replica.status === 0 && this.#leaving.get(replica) === 'signal';
    return replica.status !== null && !isExpected;
  }

  async #disturb(disturbance) {
    const { kind, atMs, replica: index } = disturbance;
    const replica = this.#replicas[index];
    await wait(atMs);
    if (kind !== 'join' && this.#leaving.has(replica)) return;
    if (kind === 'signal' || kind === 'cluster.stop') this.#leaving.set(replica, kind);
    const stop = { kind, replica: index, beganAt: Date.now() };
    if (STOPS.includes(kind)) this.#stops.push(stop);
    try {
      await (kind === 'join' ? this.#startReplica() : replica.ask('disturb', disturbance));
    } catch (error) {
      // An exit is measured as a crash, and a node that is stopping may refuse a disturbance.
      const isExplained =
        kind !== 'join' && (replica.status !== null || this.#leaving.has(replica));
      if (!isExplained) throw error;
    }
    if (kind === 'signal') await replica.exited;
    stop.endedAt = Date.now();
  }
}
