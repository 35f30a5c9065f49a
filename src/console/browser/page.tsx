/**
 * Chooses the API route and the page component for a `Place`, which is a parsed address of the
 * console.
 */

import { isInstance, kindOf, type Place } from '../protocol/place.ts';
import type {
  ClusterView,
  FeedsView,
  GroupsView,
  InstanceView,
  KeyView,
  LettersView,
  LimitsView,
  MachineView,
  Missing,
  Overview,
  SearchView,
  ServicesView,
  ServiceView,
} from '../protocol/views.ts';
import { Empty, Heading } from './parts/elements.tsx';
import { href } from './parts/navigation.ts';
import { titleOf } from './parts/words.ts';
import { ClusterPage } from './views/cluster.tsx';
import { FeedsPage } from './views/feeds.tsx';
import { GroupsPage } from './views/groups.tsx';
import { InstancePage } from './views/instance.tsx';
import { LettersPage } from './views/letters.tsx';
import { LimitsPage } from './views/limits.tsx';
import { MachinePage } from './views/machine.tsx';
import { OverviewPage, UnservedTile } from './views/overview.tsx';
import { KeyPage } from './views/queue-keys.tsx';
import { SearchPage } from './views/search.tsx';
import { ServicePage } from './views/service.tsx';
import { ServicesPage } from './views/services.tsx';

export function routeOf(place: Place) {
  if (place.view || !place.machine) return place.view ?? 'overview';
  return isInstance(place) ? 'instance' : 'machine';
}

/** `view` is the response of the API route that `routeOf(place)` names. */
export function Page({ place, view }: { place: Place; view: unknown }) {
  if ((view as Partial<Missing>).isMissing)
    return <MissingPage place={place} view={view as Missing} />;
  switch (routeOf(place)) {
    case 'overview':
      return <OverviewPage view={view as Overview} />;
    case 'machine':
      return <MachinePage view={view as MachineView} place={place} />;
    case 'instance':
      if ((view as Partial<KeyView>).items) return <KeyPage view={view as KeyView} place={place} />;
      return <InstancePage view={view as InstanceView} />;
    case 'search':
      return <SearchPage view={view as SearchView} place={place} />;
    case 'dead-letters':
      return <LettersPage view={view as LettersView} place={place} />;
    case 'services':
      if (place.name === undefined) return <ServicesPage view={view as ServicesView} />;
      return <ServicePage view={view as ServiceView} name={place.name} />;
    case 'groups':
      return <GroupsPage view={view as GroupsView} />;
    case 'feeds':
      return <FeedsPage view={view as FeedsView} />;
    case 'limits':
      return <LimitsPage view={view as LimitsView} />;
    case 'cluster':
      return <ClusterPage view={view as ClusterView} />;
  }
}

/** A cluster may have no instance of these charts, although nothing is wrong. */
const UNUSED: Readonly<Record<string, readonly [title: string, reason: string]>> = {
  'node:peer': [
    'No peers',
    'A peer is a link to another node, and this cluster has only one node.',
  ],
  'node:seed': ['No seeds', 'No node is using an address from the option seeds.'],
};

function MissingPage({ place, view }: { place: Place; view: Missing }) {
  const { machine = '', key, node } = place;
  const isOne = isInstance(place);
  const why = kindOf(machine)
    ? 'It was never created, it was deleted, or no node serves its kind.'
    : 'It has ended, or it never ran.';
  const [title, reason] = isOne
    ? ['Not found', why]
    : (UNUSED[machine] ?? ['Not found', 'No node runs this machine now.']);
  const cluster = machine in UNUSED && <a href={href({ view: 'cluster' })}>Cluster</a>;
  return (
    <>
      <Heading
        title={key ?? node ?? titleOf(machine)}
        above={isOne ? <a href={href({ machine })}>{titleOf(machine)}</a> : cluster}
      />
      {view.unserved ? (
        <UnservedTile {...view.unserved} />
      ) : (
        <div class="card">
          <Empty icon="search" title={title}>
            {reason}
          </Empty>
        </div>
      )}
    </>
  );
}
