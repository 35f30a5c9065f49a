/** Uses of the client's `send` that compile with a release also compile with today's types. */

import { spawnSync } from 'node:child_process';
import { symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { releaseFolder } from '../../harness/release.mjs';
import { folderWith } from '../manual/programs/load-source.ts';
import { ROOT } from '../package/packed.ts';
import { describeRelease } from './release.ts';

const HEAD = `
import type { AnyStateMachine } from 'xstate';
import type { EntityActor } from './dist/client/index.js';
type Of<TEvent extends { type: string }> = EntityActor<{
  machine: AnyStateMachine; event: TEvent; view: {}; answers: {}; delay: never; creation: [];
}>;
type Draw = { type: 'draw'; points: number[] };
type BoardEvent = { type: 'close' } | Draw;
declare const board: Of<BoardEvent>;
declare const chat: Of<{ type: 'close' } | { type: 'say'; text: string }>;
declare const either: typeof board | typeof chat;
declare const draw: Draw;
`;

const PLAIN = {
  union: `
    either.send({ type: 'close' });
    either.send({ type: 'close' }, { once: 'a' });
    // @ts-expect-error: a chat has no such event
    either.send(draw);`,
  options: `
    const options: Parameters<typeof board.send>[1] = { timeoutMs: 5 };
    board.send({ type: 'close' }, options);
    chat.send({ type: 'close' }, options);
    (given: Parameters<typeof either.send>[1]) => either.send({ type: 'close' }, given);`,
  wrapper: `
    (...args: Parameters<typeof board.send>) => board.send(...args);
    const logged: typeof board = { ...board, send: (event, options) => board.send(event, options) };
    <T extends { type: string }>(item: Of<T>, event: T) => item.send(event, { once: 'a' });
    const callback: (event: BoardEvent, options?: { once: string }) => void = board.send;`,
  mock: `
    const narrowing: typeof board.send = (event) => event.type === 'draw' && event.points;
    const typed: typeof board.send = (event: BoardEvent, options?: { once?: string }) => {};
    const calls: Parameters<typeof board.send>[0][] = [];
    const recording: typeof board.send = (event, options) => options?.once ?? calls.push(event);`,
  mistakes: `
    // @ts-expect-error: no such event
    board.send({ type: 'say' });
    // @ts-expect-error: no such field
    board.send({ type: 'close', force: true });
    // @ts-expect-error: no such option
    board.send(draw, { once: 'a', timeout: 5 });`,
};

const MERGING = {
  merge: `
    board.send(draw, { merge: (a, b) => ({ type: 'draw', points: [...a.points, ...b.points] }) });
    board.send<Draw>(draw, { merge: (a: Draw) => a });
    const options: Parameters<typeof board.send>[1] = { merge: (a, b) => (a.type === 'draw' ? b : a) };
    // @ts-expect-error: the result has another type
    board.send(draw, { once: 'a', merge: () => ({ type: 'close' }) });`,
  mergingWrapper: `
    const timed: typeof board.send = (event, options) => board.send(event, { ...options, timeoutMs: 5 });
    <T extends BoardEvent>(event: T) => board.send(event, { merge: (_, next) => next });`,
  mergingMock: `
    const reading: typeof board.send = (_, options) => options?.merge !== undefined;
    const generic: typeof board.send = <T extends BoardEvent>(event: T) => {};
    (options: Parameters<typeof board.send>[1]) => options?.merge?.(draw, draw);`,
};

/** The names of the programs that do not compile with the declarations of this build. */
function refusedBy(build: string, programs: Record<string, string>): readonly string[] {
  const compilerOptions = { strict: true, noEmit: true, skipLibCheck: true, module: 'nodenext' };
  const files = Object.entries(programs).map(([name, text]) => [`${name}.ts`, HEAD + text]);
  const folder = folderWith({
    ...Object.fromEntries(files),
    'tsconfig.json': JSON.stringify({ compilerOptions, include: ['*.ts'] }),
  });
  symlinkSync(join(build, 'dist'), join(folder, 'dist'), 'dir');
  const args = [join(ROOT, 'node_modules/typescript/bin/tsc'), '--pretty', 'false'];
  const { status, stdout } = spawnSync(process.execPath, args, { cwd: folder, encoding: 'utf8' });
  return status === 0 ? [] : [...new Set(stdout.match(/^\w+(?=\.ts)/gm) ?? [stdout])];
}

test('calls on a union of kinds, wrappers and mocks of `send` compile with today’s types', () => {
  expect(refusedBy(ROOT, { ...PLAIN, ...MERGING })).toEqual([]);
});

describeRelease('0.7.0', 'the same uses of `send` with release', () => {
  test('compile unless they use `merge`', () => {
    expect(refusedBy(releaseFolder('0.7.0'), PLAIN)).toEqual([]);
  });
});

describeRelease('1.0.0', 'the same uses of `send` with release', () => {
  test('compile, except for a union of kinds and for options that are declared separately', () => {
    const refused = refusedBy(releaseFolder('1.0.0'), { ...PLAIN, ...MERGING });
    expect(refused).toEqual(['options', 'union']);
  });
});
