/** The plain groups of actors, with the nodes of their members. */

import { counted } from '../../../support/plurals.ts';
import type { GroupsView } from '../../protocol/views.ts';
import { Badge, Empty, Gaps, Heading, Scroller } from '../parts/elements.tsx';
import { number } from '../parts/words.ts';

export function GroupsPage({ view: { groups, total, failures } }: { view: GroupsView }) {
  return (
    <>
      <Heading title="Groups">
        Groups of actors that have members, or that are being called.
      </Heading>
      <Gaps failures={failures} />
      {total > groups.length && (
        <p class="callout">
          These are the first {number(groups.length)} of {number(total)} groups. The command{' '}
          <code>chartmesh ls groups</code> lists all of them.
        </p>
      )}
      <div class="card">
        {total === 0 ? (
          <Empty icon="members" title="No groups">
            A group appears here as soon as an actor joins it.
          </Empty>
        ) : (
          <Scroller label="Groups and their members">
            <table class="named">
              <thead>
                <tr>
                  <th>Group</th>
                  <th>Nodes</th>
                  <th class="numeric">Members</th>
                </tr>
              </thead>
              <tbody>
                {groups.map(({ name, members, nodes, missed }) => (
                  <tr key={name}>
                    <td>
                      <b>
                        <bdi>{name}</bdi>
                      </b>
                    </td>
                    <td>
                      {nodes.join(', ')}{' '}
                      {missed && (
                        <Badge tone="warn">{counted(missed.count, 'call')} found no member</Badge>
                      )}
                    </td>
                    <td class="numeric">{number(members)}</td>
                  </tr>
                ))}
              </tbody>
            </table>
          </Scroller>
        )}
      </div>
    </>
  );
}
