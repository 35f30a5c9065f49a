/** The options of `consoleHandler`, and their checks. */

import { InvalidConsoleOptionError } from '../errors/console.ts';
import {
  A_FUNCTION,
  A_STRING,
  optionProblem,
  required,
  withMethods,
} from '../errors/option-rules.ts';
import type { Logger } from '../ports.ts';
import type { ConsoleUser } from './access/user.ts';

type Login = ConsoleUser | null | undefined;

/** The options of `consoleHandler`. */
export interface ConsoleOptions<TExtra = unknown> {
  /**
   * The path at which the console is mounted, such as `/ops`. The browser and the handler must see
   * the same path, so a proxy must not strip it.
   */
  readonly basePath: string;
  /**
   * Authenticates each request. It is called about once a second for each visible browser tab. If
   * it returns no user, the response is 401 and has no data. If the function throws, or takes over
   * 10 s, the response is 500 and the error is logged.
   */
  user(request: Request, extra: TExtra): Login | Promise<Login>;
  /** Shown in the navigation, to tell clusters apart, such as `staging`. Default: `Console`. */
  readonly title?: string | undefined;
  /**
   * Gets a record for each action and each `reveal`, with the user, the target and the outcome. It
   * also gets the errors that the function `user` throws. Events and other values are not logged.
   * Default: lines on standard error.
   */
  readonly logger?: Pick<Logger, 'info' | 'error'> | undefined;
}

/** These characters need no escaping in a URL or in HTML. */
const BASE_PATH = /^(?:\/(?!\.\.?(?:\/|$))[\w.~-]+)*\/?$/;

/** @throws InvalidConsoleOptionError */
export function checkOptions(options: unknown): void {
  const problem = optionProblem(options, {
    basePath: required([
      (value) => typeof value === 'string' && BASE_PATH.test(value),
      "a path such as '/ops', of letters, digits and . _ ~ -",
    ]),
    user: required([A_FUNCTION[0], 'a function that returns the user, or null']),
    title: A_STRING,
    logger: withMethods(['info', 'error'], 'an object with the methods info and error'),
  });
  if (problem !== null) throw new InvalidConsoleOptionError(problem);
}
