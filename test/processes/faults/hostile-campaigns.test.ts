/** Short forms of the hostile campaigns that measure time. `npm run campaign` runs them in full. */
import { test } from 'vitest';
import { expectGoals } from '../../support/campaign.ts';

const SEED = process.env.HOSTILE_SEED ?? '1';
/** These runs can take over a minute on a busy computer. */
const EXIT_TIMEOUT_MS = 180_000;

test.each([
  ['malformed frames and noise hurt nobody', 'frames'],
  ['hostile bodies under valid signatures end their own session, or nothing', 'insider'],
  ['members stay and newcomers get in, however many strangers there are', 'load'],
])(
  'a short run of a campaign with malicious clients confirms that %s',
  { timeout: 240_000 },
  async (_, name) => {
    await expectGoals(`hostile/${name}.mjs`, ['--short', '--seed', SEED], EXIT_TIMEOUT_MS);
  },
);
