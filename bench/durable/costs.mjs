// What history, indexed fields, a feed and a message add to an event: in a node, and in the bare
// statement that writes their rows.
import { measureRates, ratioOf } from './rates.mjs';

const CALLERS = 100;
/**
 * The variant of bare.mjs for each feature. For a feed or a message it only writes the inbox row,
 * which nothing consumes.
 */
const BARE_PARTS = {
  plain: 'plain',
  history: 'history',
  fields: 'fields',
  feed: 'row',
  'feed-insert': 'row',
  'feed-batch': 'row',
  message: 'row',
};

/** For each feature the time of an event, as a multiple of that without a feature. */
export async function measureCosts({ server, rounds, ms }) {
  const postgres = server.options;
  const programs = [
    ...nodesWith(Object.keys(BARE_PARTS), postgres),
    ...[...new Set(Object.values(BARE_PARTS))].map((part) => ({
      name: `bare ${part}`,
      file: 'bare.mjs',
      options: { postgres, part },
    })),
  ];
  const rows = await measureRates({ server, programs, callers: [CALLERS], rounds, ms });
  const times = (base, name) => rounded(ratioOf(rows, 'perSecond', CALLERS, base, name).measured);
  return Object.fromEntries(
    Object.entries(BARE_PARTS).map(([feature, part]) => {
      const { perSecond, cpuUs } = rows.find(({ program }) => program === feature);
      const node = times('plain', feature);
      const statement = times('bare plain', `bare ${part}`);
      return [
        feature,
        { perSecond: Math.round(perSecond), cpuUs: Math.round(cpuUs), node, statement },
      ];
    }),
  );
}

/** The time of an event with the first of `feeds`, as a multiple of that without a feed. */
export async function measureFeedCost({ server, rounds, ms, feeds }) {
  const programs = nodesWith(['plain', ...feeds], server.options);
  const rows = await measureRates({ server, programs, callers: [CALLERS], rounds, ms });
  return { rows, ratio: ratioOf(rows, 'perSecond', CALLERS, 'plain', feeds[0]) };
}

function nodesWith(features, postgres) {
  return features.map((feature) => ({
    name: feature,
    file: 'featured.mjs',
    options: { postgres, feature },
  }));
}

const rounded = (ratio) => Number(ratio.toFixed(2));
