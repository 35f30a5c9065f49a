import { expect, test } from 'vitest';
import { redactedText } from '../../src/redaction/redacted-text.ts';
import { isSecretName } from '../../src/redaction/redaction.ts';

test.each([
  ['401 at /pay?api_key=abc&cents=5', '401 at /pay?api_key=[hidden]&cents=[hidden]'],
  [
    'GET https://a.test/f?key=k1&sig=a%2Fb: 403',
    'GET https://a.test/f?key=[hidden]&sig=[hidden]: 403',
  ],
  ['Error: password: "a b" is wrong', 'Error: password: [hidden] is wrong'],
  ['sent {"token":"a\\"b","cents":5}', 'sent {"token":[hidden],"cents":5}'],
  ['Authorization: Basic YTpi refused', 'Authorization: [hidden] refused'],
  ['GET /a?authorization=Basic YTpi failed', 'GET /a?authorization=[hidden] failed'],
  ['sent Bearer abcdefgh12', 'sent Bearer [hidden]'],
  ['no postgres://ann:p@ss@db/shop', 'no postgres://ann:[hidden]@db/shop'],
  ['no postgres://ann:a/b+c@db:5432/shop', 'no postgres://ann:[hidden]@db:5432/shop'],
  ['failed: DB_PASS=abc ./migrate', 'failed: DB_PASS=[hidden] ./migrate'],
  ['Uid=ann;Pwd=abc; smtpPass: abc', 'Uid=ann;Pwd=[hidden]; smtpPass: [hidden]'],
  [
    `ghp_${'a'.repeat(36)}, sk-${'a'.repeat(48)}, AKIA${'A'.repeat(16)}`,
    '[hidden], [hidden], [hidden]',
  ],
  ['sk_live_4eC39 or eyJhb.eyJzd.c2ln', '[hidden] or [hidden]'],
  ['4242 4242 4242 4242 of ann@example.org.', '[hidden] of [hidden].'],
])('`redactedText` hides the secret in the text: %s', (text, redacted) => {
  expect(redactedText(text, isSecretName)).toBe(redacted);
  expect(redactedText(redacted, isSecretName)).toBe(redacted);
});

test.each([
  'CardError: 503 from the provider',
  'web@shop.example.org:4369 has order 4242424242424241 since 1798313228006',
  'bypass=cache, passed: 17, pass_rate=3',
  'http://registry:4873/@shop/cart http://[::1]:4873/@shop/cart file://C:/shop/@types/node',
  `task-${'1'.repeat(48)}`,
  'connect ECONNREFUSED 127.0.0.1:5432',
])('`redactedText` leaves a text without secrets unchanged: %s', (text) => {
  expect(redactedText(text, isSecretName)).toBe(text);
});
