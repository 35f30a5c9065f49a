/** Loads what a simulated web application needs from one build. */
import { join } from 'node:path';
import type * as clientModule from '../../src/client/index.ts';
import type * as durableModule from '../../src/durable/index.ts';
import type * as testingModule from '../../src/testing/index.ts';
import type * as webModule from '../../src/web/index.ts';
import { type Build, folderOf } from './member.ts';

type Modules = typeof clientModule & typeof durableModule & typeof testingModule & typeof webModule;

export async function webModulesOf(build: Build): Promise<Modules> {
  const load = (entry: string) => import(join(folderOf(build), 'dist', entry, 'index.js'));
  const entries = await Promise.all(['client', 'durable', 'testing', 'web'].map(load));
  return Object.assign({}, ...entries);
}
