// The cost of `chartmesh/web`: of open streams, and of the events of a game beside Colyseus.
//   node bench/web/run.mjs [--only streams|events] [--streams 10000] [--rounds 9]
import { readOptions, text, whole } from '../../campaigns/support/options.mjs';
import { machine } from '../support/machine.mjs';
import { compareEvents } from './events.mjs';
import { compareStreams } from './streams.mjs';

const { only, streams, rounds } = readOptions({
  only: text(undefined, 'streams or events', (given) => ['streams', 'events'].includes(given)),
  streams: whole(10_000, { min: 100, max: 19_000 }),
  rounds: whole(9, { max: 100 }),
});

console.log(machine());
if (only !== 'events') await compareStreams(streams, rounds);
if (only !== 'streams') await compareEvents(rounds);
