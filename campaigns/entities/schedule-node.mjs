// One node of the campaign in schedule.mjs, written as a user writes it.
import { defineKind } from '../../dist/durable/index.js';
import { Cluster } from '../../dist/index.js';
import { cron, sequence } from '../../dist/machine.js';
import { runCommands } from '../../harness/run-commands.mjs';
import { startNode } from './user-node.mjs';

function kindWith({ url, pattern, hasAudit }) {
  const call =
    (name) =>
    async ({ input, key, signal }) => {
      await fetch(`${url}/${name}/${input.scheduledAt}/${encodeURIComponent(key)}`, { signal });
    };
  const first = sequence().step('collect', call('collect'));
  const parts = hasAudit ? first.step('audit', call('audit'), { ifPassed: undefined }) : first;
  const machine = parts.step('send', call('send')).done();
  // Finished runs are deleted at once, so that no stored run can hide a second creation.
  return defineKind({
    name: 'reports',
    machine,
    minorVersion: hasAudit ? 1 : 0,
    schedule: cron(pattern, 'UTC'),
    forgetAfterMs: 1_000,
  });
}

const missed = [];
Cluster.events$.subscribe(({ error }) => {
  if (error?.code === 'SCHEDULE_MISSED') missed.push(error.message);
});

runCommands({
  start: (config, options) => startNode(config, options.postgres, [kindWith(options)]),
  missed: () => missed,
});
