/**
 * Tests the commands in a cluster in which an API process has created jobs, but no node serves
 * their kind.
 */
import { describe, expect, test } from 'vitest';
import { createMachine } from 'xstate';
import { defineKind, entities, sqliteStore } from '../../../src/durable/index.ts';
import { openDatabase } from '../../../src/durable/store/sqlite/driver.ts';
import { callProgram } from '../../support/call-program.ts';
import { LocalNode } from '../../support/local-node.ts';
import { newFile } from '../../support/sqlite.ts';

const emptyKind = (name: string) => defineKind({ name, machine: createMachine({}) });

/** Adds the job `a` to each kind. */
async function apiWith(...kinds: readonly string[]) {
  const file = newFile();
  const store = sqliteStore(file);
  const api = await LocalNode.start({ nodeName: 'api', store, guestsMayManage: true });
  for (const name of kinds)
    await entities<ReturnType<typeof emptyKind>>(api.cluster, { name }, { store }).create(
      'a',
      { to: 'ada' },
      { wait: false },
    );
  const cli = (...args: string[]) => callProgram([...args, '--store', file]);
  const serve = async (name: string) => {
    const { cluster } = await LocalNode.start({ nodeName: 'worker', store, guestsMayManage: true });
    const jobs = entities(cluster, emptyKind(name));
    await jobs.started;
    return jobs;
  };
  return { api, cli, serve, file };
}

const failure = (text: string) => ({ code: 1, stderr: expect.stringContaining(text) });

describe('when no node serves a kind of jobs', () => {
  test('`show` distinguishes a job that waits in the inbox from an unknown key, even when no node runs', async () => {
    const { api, cli } = await apiWith('mails');
    const waits = failure(
      'mails/a waits in the inbox for a worker\nNo node serves the kind mails.',
    );
    expect(await cli('show', 'mails/a')).toMatchObject(waits);
    expect(await cli('show', 'mails/b')).toMatchObject(failure('Check the spelling'));
    expect(await callProgram(['show', 'mails/a', '--seed', api.id])).toMatchObject(
      failure('may be waiting for a worker'),
    );
    await api.cluster.stop();
    expect(await cli('show', 'mails/a')).toMatchObject(waits);
    expect(await cli('show', 'mails/b')).toMatchObject(failure('Check the spelling'));
  });

  test('`show` says that a stored entity has no worker', async () => {
    const { cli, serve } = await apiWith('mails');
    const jobs = await serve('mails');
    await expect.poll(() => jobs.count()).toBe(1);
    await jobs.stop();
    expect(await cli('show', 'mails/a')).toMatchObject(
      failure('mails/a is in the store, but has no worker'),
    );
  });

  test.for([false, true])(
    '`ls` and `doctor` combine all unserved kinds into one sorted report (another kind is served: %s)',
    async (isServed) => {
      const { cli, serve } = await apiWith('k10', 'k2', 'k1');
      if (isServed) await serve('other');
      const says = 'no node serves 3 kinds, so their delays and messages wait';
      const rest = [
        '  k1: only messages (1 new in the inbox)',
        '  k2: only messages (1 new in the inbox)',
        '  k10: only messages (1 new in the inbox)',
        expect.stringContaining('Start nodes that serve these kinds'),
      ];
      const ls = await cli('ls', '--strict');
      expect(ls.stderr.split('\n')).toEqual([`chartmesh: ${says}`, ...rest, '']);
      const doctor = await cli('doctor', '--strict');
      expect(doctor.stdout.split('\n').slice(0, -2)).toEqual([says, ...rest]);
      expect([ls.code, doctor.code]).toEqual([1, 1]);
      expect((await cli('ls', '--json')).stderr.match(/"unserved"/g)).toHaveLength(3);
      expect((await cli('doctor', '--json')).stdout.match(/"unserved"/g)).toHaveLength(3);
    },
  );

  test('and with no node running, `ls --strict` reports overdue jobs of a never-served kind, and exits with 1', async () => {
    const { api, cli, file } = await apiWith('mails');
    await api.cluster.stop();
    const database = openDatabase(file);
    database.exec('update chartmesh_inbox set at = at - 120000');
    database.close();
    expect(await cli('ls', '--strict')).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('mails: 1 with a delay or message that is overdue'),
    });
  });

  test('the remedy of `doctor` deletes the jobs of a misspelt kind', async () => {
    const { cli, serve } = await apiWith('mials');
    const remedy = /serve it with `createMachine\(\{\}\)`, and run `chartmesh (.*?)`/;
    const [, command = ''] = remedy.exec((await cli('doctor')).stdout) ?? [];
    const jobs = await serve('mials');
    await expect.poll(() => jobs.count()).toBe(1);
    expect((await cli(...command.split(' '), '--yes')).stdout).toBe('1 of 1 entity done\n');
    await jobs.stop();
    expect((await cli('doctor')).stdout).toMatch(/^no problem found/);
  });
});
