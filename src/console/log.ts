/** The audit log: who has used a right, on what, and with which outcome. */
import { fieldsOf } from '../fields.ts';
import type { Logger as FullLogger } from '../ports.ts';
import { singleLine } from '../support/single-line.ts';
import { printToStderr, writeLog } from '../system/output.ts';
import type { Place } from './protocol/place.ts';

type Logger = Pick<FullLogger, 'info' | 'error'>;

function print(fields: object, message: string): void {
  printToStderr(`chartmesh: ${message} ${singleLine(JSON.stringify(fields))}`);
}

const STDERR: Logger = { info: print, error: print };

export interface Use {
  readonly user: string;
  readonly action: string;
  readonly place: Place;
  readonly body: unknown;
}

export class ConsoleLog {
  readonly #logger: Logger;

  constructor(logger: Logger = STDERR) {
    this.#logger = logger;
  }

  succeeded(use: Use, result: object): void {
    const { noEffect, done, failed } = fieldsOf(result);
    const outcome = typeof noEffect === 'string' ? 'no effect' : 'done';
    this.#action(use, { outcome, ...(done !== undefined && { done, failed }) });
  }

  failed(use: Use, error: string): void {
    this.#action(use, { outcome: 'failed', error });
  }

  /** Logs a failure of the option `user`. */
  loginFailed(error: string): void {
    this.#write('error', { type: 'console.failed', error }, 'the console cannot identify a user');
  }

  layoutFailed(chart: string, error: string): void {
    this.#write(
      'error',
      { type: 'console.failed', chart, error },
      'the console cannot draw a chart',
    );
  }

  #action({ user, action, place, body }: Use, outcome: object): void {
    const { keys, step, event, limit, ms, control } = fieldsOf(body);
    const { machine, key, value: _, ...filter } = place;
    const target = {
      kind: machine?.replace(/^entity:/, ''),
      key,
      ...filter,
      keys,
      step,
      limit,
      ms,
      control,
    };
    const fields = { user, action, ...target, event: fieldsOf(event).type, ...outcome };
    const given = Object.entries(fields).filter(([, value]) => value !== undefined);
    this.#write('info', { type: 'console.action', ...Object.fromEntries(given) }, 'console action');
  }

  #write(level: keyof Logger, fields: object, message: string): void {
    // The action has happened, so a logger that throws or rejects must not lose its record, fail
    // its response, or end the process.
    const write = async () => writeLog(this.#logger, level, fields, message);
    write().catch(() => writeLog(STDERR, level, fields, message));
  }
}
