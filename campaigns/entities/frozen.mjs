// A process is paused exactly between the write of a record and the effects that waited for it:
//   node campaigns/entities/frozen.mjs
import { exactly } from '../../harness/goals.mjs';
import { flag, readOptions } from '../../harness/options.mjs';
import { report } from '../../harness/report.mjs';
import { createOrder, NODES, pause, withService } from './service.mjs';

const PATIENCE = { timeoutMs: 30_000 };
/**
 * How long to watch the resumed process, which might wrongly run effects that another node has
 * already run.
 */
const LATE_MS = 2_000;

readOptions({ record: flag });

await withService({}, async ({ nodes, orders, effects }) => {
  const order = await createOrder(orders, 'o1');
  await order.ask({ type: 'add', number: 1 }, PATIENCE);
  await Promise.all(NODES.map((name) => nodes[name].ask('stopAfterWrite', 'o1')));
  const first = order.ask({ type: 'mail' }, PATIENCE);
  const isFrozen = ({ type }) => type === 'frozen';
  const frozen = await Promise.any(
    NODES.map((name) => nodes[name].message(isFrozen, 'freeze').then(() => name)),
  );
  const others = NODES.filter((name) => name !== frozen);
  await Promise.all(others.map((name) => nodes[name].ask('stopAfterWrite', null)));
  const answers = [await first];
  // Another node serves the order by now, and has sent the mail.
  answers.push(await order.ask({ type: 'mail' }, PATIENCE));
  const before = effects().length;
  nodes[frozen].kill('SIGCONT');
  await pause(LATE_MS);
  const mails = effects().filter(({ what }) => what === 'mail');

  report({
    name: 'entities-frozen',
    title: 'A process is paused between a write and its effects',
    seeds: null,
    rows: [
      exactly('answers', 2, answers.length),
      exactly('mails', 2, new Set(mails.map(({ key }) => key)).size),
      exactly('mails that the process sent after it had been replaced', 0, mails.length - before),
    ],
  });
});
