import { expect, onTestFinished, test, vi } from 'vitest';
import { writeLog } from '../../src/system/output.ts';

function logged(error: unknown): unknown {
  return writeLog({ error: (fields: object) => fields }, 'error', { error }, 'failed');
}

test('a log hides the values of secret environment variables, and keeps those of others', async () => {
  onTestFinished(() => void vi.unstubAllEnvs());
  vi.stubEnv('MAIL_API_KEY', 'made/up/1234');
  vi.stubEnv('TOKEN_URL', 'login.shop.test');
  vi.stubEnv('USE_TOKEN', 'true');
  const error = new Error('made/up/1234 or made%2Fup%2F1234 at login.shop.test, retry is true');
  await expect
    .poll(() => logged(error))
    .toMatchObject({
      error: { message: '[hidden] or [hidden] at login.shop.test, retry is true' },
    });
});

test('a log keeps ordinary words that are also the default passwords of the environment', async () => {
  onTestFinished(() => void vi.unstubAllEnvs());
  vi.stubEnv('POSTGRES_PASSWORD', 'postgres');
  vi.stubEnv('DB_PASSWORD', 'password');
  vi.stubEnv('MAIL_API_KEY', 'made-up-5678');
  const error = new Error('password authentication failed for user postgres with made-up-5678');
  await expect
    .poll(() => logged(error))
    .toMatchObject({
      error: { message: 'password authentication failed for user postgres with [hidden]' },
    });
});

test('a log hides a secret field that `toJSON` shows without its name', () => {
  class Login {
    user = 'shop';
    password = 'made-up-42';
    toJSON() {
      return [this.user, `with ${this.password}`];
    }
  }
  expect(logged(Object.assign(new Error('refused'), { login: new Login() }))).toMatchObject({
    error: { login: ['shop', 'with [hidden]'] },
  });
});
