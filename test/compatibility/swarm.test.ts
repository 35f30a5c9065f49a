/** The random plans of the campaign `swarm` have to find the known bugs of 0.6.0. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import { folderWith } from '../manual/programs/load-source.ts';
import { Program } from '../support/program.ts';
import { type Build, folderOf } from './member.ts';
import { describeRelease } from './release.ts';

const OLD = '0.6.0';
const FOLDER = fileURLToPath(new URL('../../campaigns/swarm/', import.meta.url));
const SECOND_PAYMENT = join(FOLDER, 'plans/second-payment.json');

async function swarm(build: Build, ...args: string[]) {
  const program = new Program([
    '--expose-gc',
    join(FOLDER, 'run.mjs'),
    '--package',
    folderOf(build),
    ...args,
  ]);
  onTestFinished(() => program.dispose());
  const status = await program.exit();
  const verdicts = [...program.stdout.matchAll(/^seed \d+: ([^:\n]+)/gm)].map(([, rule]) => rule);
  return { status, verdicts, stdout: program.stdout };
}

describeRelease(OLD, 'the randomized test campaign `swarm`, run against release', () => {
  test.each([
    ['41', ['a resumed job runs a second time']],
    // That release also gave a step less time in a stop than the manual now promises.
    ['43', ['jobs wait beside an idle worker', 'a call is aborted as hand_over without a fault']],
  ])('seed %s finds the known bugs %j, and passes on today’s build', async (seed, verdicts) => {
    expect(await swarm(OLD, '--seeds', seed)).toMatchObject({ status: 1, verdicts });
    expect(await swarm('today', '--seeds', seed)).toMatchObject({
      status: 0,
      verdicts: ['passed'],
    });
  });

  test('`--shrink` reduces a failing plan to the operations that cause the failure', async () => {
    const plan = JSON.parse(readFileSync(SECOND_PAYMENT, 'utf8'));
    plan.operations.push({ ...plan.operations[0], type: 'watch' });
    const file = join(folderWith({ 'plan.json': JSON.stringify(plan) }), 'plan.json');
    await swarm(OLD, '--plan', file, '--shrink', file, '--runs', '6');
    expect(JSON.parse(readFileSync(file, 'utf8')).operations).toMatchObject([
      { type: 'create' },
      { type: 'rescan' },
      { type: 'resolve' },
    ]);
  });

  test('a seed that includes browser clients prints the same trace in each run', async () => {
    const trace = async () => (await swarm('today', '--seeds', '32', '--trace')).stdout;
    const first = await trace();
    expect(first).toContain('hears click');
    expect(await trace()).toBe(first);
  });
});
