import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { LAST_FIXED_SEED, versionSeeds } from '../../harness/version-seeds.mjs';

describe('the seeds of a version', () => {
  it('are as many as were asked for, and show the version in their digits', () => {
    expect(versionSeeds(1_000, '1.3.0')).toEqual([103_000_001, 103_001_000]);
    expect(versionSeeds(1, '2.14.7')).toEqual([214_070_001, 214_070_001]);
  });

  it('are the same for the version and for each of its pre-releases', () => {
    for (const version of ['1.3.0-rc.0', '1.3.0-rc.12', '1.3.0-beta.1+build.5'])
      expect(versionSeeds(60, version)).toEqual(versionSeeds(60, '1.3.0'));
  });

  it('overlap neither with the fixed seeds nor with those of another version', () => {
    const ascending = '0.1.0 0.99.99 1.0.0 1.0.1 1.0.10 1.0.99 1.1.0 1.10.0 1.99.99 2.0.0 9.99.99';
    let used = LAST_FIXED_SEED;
    for (const version of ascending.split(' ')) {
      const [first, last] = versionSeeds(10_000, version);
      expect(first, version).toBeGreaterThan(used);
      used = last;
    }
  });

  it('follow from package.json by default', () => {
    const { version } = JSON.parse(readFileSync('package.json', 'utf8'));
    expect(versionSeeds(5)).toEqual(versionSeeds(5, version));
  });

  it('are refused for a count or a version that would reach into another block', () => {
    for (const count of [0, 1.5, 10_001])
      expect(() => versionSeeds(count, '1.3.0')).toThrow(`1 to 10000 seeds, not ${count}`);
    for (const version of ['0.0.9', '1.100.0', '1.0.100', '10.0.0', '1.3', 'next'])
      expect(() => versionSeeds(1, version)).toThrow(`have seeds, not ${version}`);
  });
});
