// biome-ignore-all lint/suspicious/noTemplateCurlyInString: the strings are source code
import { expect, test } from 'vitest';
import { sourceWords } from '../../../src/durable/unnamed-matching/source-words.ts';

test.each([
  ['the source', "({ context }) => { /* it's due */ mailer.send(`due ${charge(context.id)}`); }"],
  [
    'CommonJS of tsc',
    '({ context }) => { mail_1.mailer.send(`due ${(0, bank_1.charge)(context.id)}`); }',
  ],
  [
    'CommonJS of tsx',
    '({context:context2})=>{import_mail.mailer.send(`due ${(0,import_bank.charge)(context2.id)}`)}',
  ],
])(
  '`sourceWords` finds the same literals and variables in each build of a function: %s',
  (_, source) => {
    expect(sourceWords(source)).toEqual({
      literals: ['due', 'id', 'send'],
      variables: ['charge', 'context', 'mailer'],
    });
  },
);

test('`sourceWords` reports the literals of minified code, but no variables', () => {
  expect(sourceWords('({context:e})=>{Rt.send("due "+n(e.id),JSON,!0,void 0)}')).toEqual({
    literals: ['due', 'id', 'send'],
    variables: null,
  });
});

test.each([
  ['escapes', String.raw`() => log('caf\xE9\nna\u00efve')`, ['café', 'naïve']],
  ['nested templates', '() => log(`a ${list({ b: `c ${d.e}` })} f`)', ['a', 'c', 'e', 'f']],
  ['a regular expression', `() => text.replace(/['"]/g, 'quote')`, ['quote', 'replace']],
  ['slashes in a string', "() => get('https://shop').body", ['body', 'https', 'shop']],
  ['a spread and a quoted key', "() => log({ ...all, 'key': 'value' })", ['value']],
  ['the names that tsx adds', '()=>{const inner=__name(()=>log("x"),"inner");inner()}', ['x']],
])('`sourceWords` finds the literals of code that contains %s', (_, source, literals) => {
  expect(sourceWords(source).literals).toEqual(literals);
});
