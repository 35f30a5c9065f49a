import { expect, it } from 'vitest';
import type { Sender } from '../../../src/actors/association/reply-to.ts';
import { ServerActor } from '../../../src/actors/running/server-actor.ts';
import { NodeId } from '../../../src/membership/node-id.ts';
import { systemClock } from '../../../src/system/clock.ts';
import { measure } from '../../support/timing.ts';

const WAITING = 200_000;

it('a server actor handles a mailbox of 200,000 messages in order, and the time that this takes is measured', async () => {
  const from: Sender = { nodeId: NodeId.parse('a@10.0.0.1:1') };
  let expected = 0;
  const server = new ServerActor(
    {
      init: () => 0,
      handleCall: () => ['', 0],
      handleCast: (message: unknown) => {
        if (message === expected) expected += 1;
        return 0;
      },
    },
    WAITING,
    { ended: () => {}, threw: () => {}, deadLetter: () => {} },
    { clock: systemClock, line: undefined },
  );
  for (let number = 0; number < WAITING; number += 1) server.receive(number, from);
  const startedAt = performance.now();
  await server.start(undefined);
  expect(expected).toBe(WAITING);
  measure('server actor: handles a full mailbox', performance.now() - startedAt);
});
