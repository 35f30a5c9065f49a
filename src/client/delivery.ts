import { AskError } from './ask-error.ts';
import { deadline, pause } from './deadline.ts';
import { CLIENT } from './limits.ts';
import type { Failure, Outcome } from './protocol.ts';
import type { Login, Server } from './server.ts';

/**
 * Repeats one request until it has an outcome, or the signal aborts. Its `once` makes that safe.
 * `login` is the login at the time of the click, and `endsAt` is the date of the request's timeout.
 *
 * @throws AskError
 */
export async function deliver(
  server: Server,
  login: Login,
  [action, body]: readonly ['ask' | 'create', object],
  signal: AbortSignal,
  endsAt: number,
): Promise<Outcome> {
  let delivered: Failure['delivered'] = 'no';
  let cause: unknown;
  const timeout = () => new AskError({ reason: 'timeout', delivered }, { cause });
  const checkedBody = () => {
    // Without an id the handler could not tell that somebody else has logged in since the click.
    if (!login.id && login !== server.login) {
      throw new AskError({ reason: 'other_caller', delivered });
    }
    // Timers stand still while a computer sleeps. The entity may have forgotten the `once` since.
    if (server.clock.wallNow() > endsAt) throw timeout();
    return { ...body, as: login.id };
  };
  for (let failures = 0; !signal.aborted; failures += 1) {
    // A page that is offline, or whose `headers` fails, learns of the refusal, too.
    checkedBody();
    const attempt = deadline(server.clock, CLIENT.attemptMs, signal);
    try {
      // `navigator.onLine` may be wrong. Trying with the event itself would turn each click of a
      // page that really is offline into `delivered: 'maybe'`.
      if (server.page?.isOffline()) await server.reach(attempt.signal);
      const response = await server.post(action, checkedBody, attempt.signal);
      const outcome = (await response.json()) as Outcome;
      if (outcome.state.status) return outcome;
    } catch (error) {
      cause = error;
      const failure = error instanceof AskError ? error : undefined;
      if (delivered !== 'yes' && failure?.delivered !== 'no') {
        delivered = failure?.delivered ?? 'maybe';
      }
      // Events that have waited leave faster than the rate of their caller allows.
      if (failure && failure.reason !== 'unavailable' && failure.reason !== 'too_many_requests') {
        throw new AskError({ ...failure, delivered }, failure);
      }
    } finally {
      attempt.end();
    }
    await pause(server.clock, server.pauseAfter(failures, CLIENT.maxEventPauseMs), signal);
  }
  throw timeout();
}
