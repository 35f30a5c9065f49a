// The cost of `chartmesh/web`: of open streams, and of the events of a game beside the last release
// and Colyseus. `--loads` and `--beside` select a part of the events.
//   node bench/web/run.mjs [--only streams|events] [--streams 10000] [--rounds 9]
//     [--loads rooms,large-rooms,viewers,large-viewers,shared-viewers,huge-rooms,shared-rooms,
//              drawing,churn,personal,shared]
//     [--beside 'release,Colyseus,whole views']
import { readOptions, text, whole } from '../../harness/options.mjs';
import { machine } from '../support/machine.mjs';
import { compareEvents, LOADS, OTHERS } from './events.mjs';
import { compareStreams } from './streams.mjs';

/** An option that lists some of `all`, separated by commas. */
const someOf = (all) =>
  text(all.join(), `some of ${all.join()}`, (given) =>
    given.split(',').every((each) => all.includes(each)),
  );

const { only, streams, rounds, loads, beside } = readOptions({
  only: text(undefined, 'streams or events', (given) => ['streams', 'events'].includes(given)),
  streams: whole(10_000, { min: 100, max: 19_000 }),
  rounds: whole(9, { max: 100 }),
  loads: someOf(Object.keys(LOADS)),
  beside: someOf(OTHERS),
});

console.log(machine());
if (only !== 'events') await compareStreams(streams, rounds);
if (only !== 'streams') await compareEvents(rounds, loads.split(','), beside.split(','));
