// The customers of a shop, and the load balancer in front of it. The parent process sends the
// addresses of the ready pods. Each customer pays one cent at a time, and checks the total.
const CUSTOMERS = 20;
const PAUSE_MS = 20;

let addresses = [];
let next = 0;
let isOpen = true;
const paid = { count: 0, failures: [], slowestMs: 0 };

async function shop(name) {
  for (let cents = 1; isOpen; cents += 1) {
    next += 1;
    const startedAt = performance.now();
    const address = addresses[next % addresses.length];
    const url = `http://${address}:8080/orders/${name}?cents=1`;
    try {
      const response = await fetch(url, { method: 'POST' });
      const sum = await response.text();
      if (sum !== `${cents}\n`)
        paid.failures.push(`${url}: ${response.status} ${sum}, not ${cents}`);
    } catch (error) {
      paid.failures.push(`${url}: ${error.cause ?? error}`);
    }
    paid.count += 1;
    paid.slowestMs = Math.max(paid.slowestMs, performance.now() - startedAt);
    await new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
  }
}

const commands = {
  /** The status of `/readyz`; 0 without an answer. */
  ready: (address) =>
    fetch(`http://${address}:8080/readyz`).then(
      ({ status }) => status,
      () => 0,
    ),
  lead: (to) => {
    addresses = to;
  },
  open: () => {
    commands.closed = Promise.all(
      Array.from({ length: CUSTOMERS }, (_, number) => shop(`o-${number}`)),
    );
  },
  close: async () => {
    isOpen = false;
    await commands.closed;
    return paid;
  },
};

process.on('message', async ({ number, command, args }) => {
  process.send({ number, value: await commands[command](...args) });
});
process.on('disconnect', () => process.exit());
