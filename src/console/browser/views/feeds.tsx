/** The feeds of all kinds, with their lag. */
import type { FeedsView } from '../../protocol/views.ts';
import { Age, Badge, Empty, Heading, Scroller } from '../parts/elements.tsx';
import { href } from '../parts/navigation.ts';
import { counted, number, titleOf } from '../parts/words.ts';

export function FeedsPage({ view: { feeds } }: { view: FeedsView }) {
  return (
    <>
      <Heading title="Feeds">Transitions that wait for the handlers of feeds.</Heading>
      <div class="card">
        {feeds.length === 0 ? (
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
    </>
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
