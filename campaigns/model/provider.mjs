// A provider that forgets idempotency keys, so each call that reaches it has an effect.

/**
 * Returns the code of a step. Its input has `subject`, which names what should happen once, and may
 * have `answer` and `ms`:
 *
 *   ok       has the effect, and succeeds
 *   error    has the effect, and fails with an error that invites a retry
 *   silent   has the effect, and never answers
 *   offline  fails without an effect in the first attempt, and is then `ok`
 */
export function providerOf(clock, diary) {
  return async ({ input: { subject, answer = 'ok', ms = 50 }, key, attempt }) => {
    const isOffline = answer === 'offline' && attempt === 1;
    const call = { subject, key, at: diary.now(), wallAt: clock.wallNow() };
    if (!isOffline) diary.composed.provided.push(call);
    await new Promise((done) => answer !== 'silent' && clock.setTimeout(done, ms));
    if (isOffline) throw Object.assign(new Error(`no connection for ${key}`), { delivered: 'no' });
    if (answer === 'error') throw Object.assign(new Error(`504 for ${key}`), { retryable: true });
  };
}
