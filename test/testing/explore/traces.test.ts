import { expect, test } from 'vitest';
import { entryOf, mermaidOf } from '../../../src/testing/explore/core/trace.ts';

test('the Mermaid diagram of a trace escapes special characters in users’ text', () => {
  expect(mermaidOf([entryOf('action', 'wrap: <b>a;\n%%{x}%%')]).split('\n')[2]).toBe(
    '  Note over p0: wrap#58; #60;b#62;a#59;#10;#37;#37;{x}#37;#37;',
  );
});
