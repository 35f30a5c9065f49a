import { AskError } from './ask-error.ts';
import { deadline, pause } from './deadline.ts';
import * as CLIENT from './limits.ts';
import type { Failure, Outcome } from './protocol.ts';
import type { Login, Server } from './server.ts';

/**
 * Retries one request until it has an outcome, or the signal aborts. Its idempotency key makes that
 * safe. `login` is the login at the time of the call, and `endsAt` the wall-clock deadline.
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
  let omitted: object | undefined;
  const timeout = () => new AskError({ reason: 'timeout', delivered }, { cause });
  const checkedBody = () => {
    // Without a caller id, the handler could not detect that another user has logged in since.
    if (!login.id && login !== server.login) {
      throw new AskError({ reason: 'other_caller', delivered });
    }
    // Timers stop while a computer sleeps, so the idempotency key may have expired by now.
    if (server.clock.wallNow() > endsAt) throw timeout();
    return { ...body, ...omitted, as: login.id };
  };
  for (let failures = 0; !signal.aborted; failures += 1) {
    // Check before each attempt, so that the call also fails while offline or while `headers`
    // fails.
    checkedBody();
    const attempt = deadline(server.clock, CLIENT.attemptMs, signal);
    try {
      // `navigator.onLine` may be wrong, so probe first. Sending the event itself would turn each
      // call of a page that really is offline into `delivered: 'maybe'`.
      if (server.page?.isOffline()) await server.reach(attempt.signal);
      const response = await server.post(action, checkedBody, attempt.signal);
      const outcome = (await response.json()) as Outcome;
      if (outcome.state.status || outcome.since) return outcome;
    } catch (error) {
      cause = error;
      const failure = error instanceof AskError ? error : undefined;
      if (delivered !== 'yes' && failure?.delivered !== 'no') {
        delivered = failure?.delivered ?? 'maybe';
      }
      // The fields `has` (the tags of earlier responses) and `abandoned` may be what made the
      // request exceed the handler's `bodyBytes`, so retry without them.
      if (failure?.reason === 'too_large' && !omitted) {
        omitted = { has: undefined, abandoned: undefined };
        continue;
      }
      // Retry `too_many_requests` too, since queued events can leave faster than the rate limit
      // allows.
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
