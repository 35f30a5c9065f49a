/** The feeds of all kinds, with their lag. */

import { counted } from '../../../support/plurals.ts';
import type { FeedsView } from '../../protocol/views.ts';
import {
  Age,
  Badge,
  Card,
  Empty,
  EntityLink,
  Gaps,
  Heading,
  Scroller,
  Unknown,
} from '../parts/elements.tsx';
import { href } from '../parts/navigation.ts';
import { number, titleOf } from '../parts/words.ts';

export function FeedsPage({ view: { feeds, failures } }: { view: FeedsView }) {
  return (
    <>
      <Heading title="Feeds">Transitions that wait for the handlers of feeds.</Heading>
      <Gaps failures={failures} />
      <div class="card">
        {feeds.length === 0 && failures.length > 0 ? (
          <Unknown what="feeds" />
        ) : feeds.length === 0 ? (
          <Empty icon="feed" title="No feeds">
            A kind declares them with <code>feeds</code> in <code>defineKind</code>.
          </Empty>
        ) : (
          <Scroller label="Feeds and their lag">
            <table>
              <thead>
                <tr>
                  <th>Feed</th>
                  <th>Kind</th>
                  <th>Status</th>
                  <th class="numeric">Waiting</th>
                  <th class="numeric">Lag</th>
                </tr>
              </thead>
              <tbody>
                {feeds.map((feed) => (
                  <FeedRow key={`${feed.machine} ${feed.name}`} {...feed} />
                ))}
              </tbody>
            </table>
          </Scroller>
        )}
      </div>
      {feeds
        .filter(({ heldUp }) => heldUp > 0)
        .map((feed) => (
          <FailingFeed key={`${feed.machine} ${feed.name}`} {...feed} />
        ))}
    </>
  );
}

function FailingFeed({ machine, name, heldUp, keys = [], failure }: FeedsView['feeds'][number]) {
  const kind = titleOf(machine);
  return (
    <Card title={`The feed ${name} of ${kind} fails`} class="failing-feed">
      {failure ? (
        <p>
          <bdi class="error">{failure.error}</bdi>
          <small>
            The latest error, <Age since={failure.at} /> ago, for{' '}
            <EntityLink link={{ kind, key: failure.key }} />
          </small>
        </p>
      ) : (
        <p class="soft">No node has reported its error. The nodes that consume the feed log it.</p>
      )}
      {keys.length > 0 && (
        <ul aria-label="Entities that are held up">
          <li class="soft">Held up:</li>
          {keys.map((key) => (
            <li key={key}>
              <EntityLink link={{ kind, key }} />
            </li>
          ))}
          {heldUp > keys.length && <li class="soft">and {number(heldUp - keys.length)} more</li>}
        </ul>
      )}
    </Card>
  );
}

function FeedRow({ machine, name, waiting, heldUp, since, isLagging }: FeedsView['feeds'][number]) {
  return (
    <tr>
      <td>
        <b>{name}</b>
      </td>
      <td>
        <a class="link" href={href({ machine })}>
          {titleOf(machine)}
        </a>
      </td>
      <td>
        {heldUp > 0 ? (
          <Badge tone="alarm">Failing for {counted(heldUp, 'entity', 'entities')}</Badge>
        ) : (
          <Badge tone={isLagging ? 'warn' : 'good'}>{isLagging ? 'Behind' : 'OK'}</Badge>
        )}
      </td>
      <td class="numeric">{number(waiting)}</td>
      <td class="numeric">{since === null ? '–' : <Age since={since} />}</td>
    </tr>
  );
}
