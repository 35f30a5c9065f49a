// One process of the benchmark. The first publishes, and the others subscribe. Subscribers
// acknowledge the end of each batch through the same system, so no queue overflows.
import { EventEmitter, once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { median } from '../support/rounds.mjs';
import { SYSTEMS } from './systems.mjs';

const BATCHES_IN_FLIGHT = 4;
const options = JSON.parse(process.argv[2]);
const { index, ports, system, textBytes, batch } = options;
const text = 'x'.repeat(textBytes);
/** The monotonic clock of the machine, which all its processes share. */
const nowUs = () => Number(process.hrtime.bigint()) / 1_000;

let count = 0;
let gaps = 0;
const latencies = [];
const acknowledged = ports.slice(1).map(() => 0);
const acks = new EventEmitter();
const { publish, subscribe, ready } = await SYSTEMS[system](options, () => {
  gaps += 1;
});

function receive({ number, sentUs, isLast }) {
  if (sentUs > 0) latencies.push(nowUs() - sentUs);
  if (number !== count + 1) gaps += 1;
  count = number;
  if (isLast) publish('acks', { index, number });
}

function acknowledge(ack) {
  acknowledged[ack.index - 1] = ack.number;
  acks.emit('ack');
}

function send(sentUs, isLast) {
  count += 1;
  publish('data', { number: count, text, sentUs, isLast });
}

async function untilInFlight(most) {
  while (count - Math.min(...acknowledged) > most) await once(acks, 'ack');
}

const COMMANDS = {
  ready,
  /** Resolves to the deliveries a second, over all subscribers. */
  async flood(ms) {
    const [startUs, before] = [nowUs(), count];
    while (nowUs() - startUs < ms * 1_000) {
      for (let left = batch; left > 0; left -= 1) send(0, left === 1);
      await untilInFlight((BATCHES_IN_FLIGHT - 1) * batch);
    }
    await untilInFlight(0);
    return ((count - before) * acknowledged.length * 1e6) / (nowUs() - startUs);
  },
  async trickle(messages) {
    for (let left = messages; left > 0; left -= 1) {
      send(nowUs(), left === 1);
      await sleep(2);
    }
    await untilInFlight(0);
  },
  figures: () => ({ gaps, latencyUs: median(latencies.splice(0)) }),
};

await (index === 0 ? subscribe('acks', acknowledge) : subscribe('data', receive));
process.on('message', async ([name, value]) => process.send([await COMMANDS[name](value)]));
process.send([]);
