/** Lets a reader wait until an entity has run the messages that are in its inbox now. */
import { DURABLE } from '../../limits/durable.ts';
import type { Clock } from '../../ports.ts';
import type { Entity } from '../entity/entity.ts';

/** Resolves to false if the entity has moved, or has not got through its inbox in time. */
export function afterInbox(entity: Entity, clock: Clock): Promise<boolean> {
  return new Promise((resolve) => {
    const givenUpAt = clock.now() + DURABLE.askMs;
    const timer = clock.setTimeout(
      () => entity.sweep(Math.max(givenUpAt, clock.now())),
      DURABLE.askMs,
    );
    entity.add(
      { type: 'barrier' },
      {
        givenUpAt,
        isRepeated: false,
        work: undefined,
        notify: () => {},
        settle: (outcome) => {
          clock.clearTimeout(timer);
          // After any other failure, such as a halt, the stored row has the answer.
          resolve(
            outcome.type === 'failed' ? outcome.reason !== 'timeout' : outcome.type === 'answer',
          );
        },
      },
    );
  });
}
