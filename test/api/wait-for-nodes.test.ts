/** `waitForNodes`, and the warnings of a node that is alone. `test/simulation` has random cases. */
import { describe, expect, test } from 'vitest';
import { parseConfig } from '../../src/api/config/config.ts';
import { createGuest, InvalidClusterConfigError } from '../../src/index.ts';

describe('validation of `waitForNodes`:', () => {
  test.for([0, -1, 1.5, '2', Number.NaN, true])(
    '%s is refused with an error that names the option',
    (waitForNodes) => {
      const parse = () => parseConfig({ nodeName: 'a', waitForNodes });
      expect(parse).toThrow(InvalidClusterConfigError);
      expect(parse).toThrow('waitForNodes must be an integer from 1 to');
    },
  );

  test('a value above `limits.maxNodes` is refused', () => {
    expect(() => parseConfig({ nodeName: 'a', waitForNodes: 9, limits: { maxNodes: 8 } })).toThrow(
      'waitForNodes must not exceed limits.maxNodes, got 9 and 8',
    );
  });

  test('a guest refuses the option', async () => {
    const config = { seeds: '127.0.0.1:1', waitForNodes: 2 };
    await expect(createGuest(config)).rejects.toThrow('waitForNodes applies to a node');
  });
});
