/** Lets a reader wait until an entity has run the messages that are in its inbox now. */
import { DURABLE } from '../../limits/durable.ts';
import type { Clock } from '../../ports.ts';
import type { Entity } from '../entity/entity.ts';

/**
 * Resolves to true once the entity has processed the messages that are now in its inbox. Resolves
 * to false if the entity has moved to another node, or has not processed them in time.
 */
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
          // Any failure but a timeout, such as a halt, counts as done, because the reader then
          // finds the outcome in the stored row.
          resolve(
            outcome.type === 'failed' ? outcome.reason !== 'timeout' : outcome.type === 'answer',
          );
        },
      },
    );
  });
}
