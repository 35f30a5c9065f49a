/** Repairs an entity in two steps: the user enters changes, and then confirms their plan. */
import { useState } from 'preact/hooks';
import { counted } from '../../../support/plurals.ts';
import type { Plan } from '../../protocol/actions.ts';
import { entityAt } from '../parts/navigation.ts';
import { post } from '../parts/requests.ts';
import { Preview } from '../parts/tree.tsx';
import { parseObject } from '../parts/words.ts';
import { Checkbox, Dialog, JsonField, reported } from './dialog.tsx';
import { type Entity, idOf } from './entity-dialogs.tsx';

export function RepairDialog({ entity }: { entity: Entity }) {
  const [planned, setPlanned] = useState<{ plan: Plan; changes: object }>();
  const place = entityAt(entity.kind, entity.key);

  async function submit(fields: (name: string) => string) {
    if (!planned) {
      const changes = parseObject(fields('changes'), 'The changes');
      setPlanned({ changes, plan: await post('repair-plan', place, { changes }) });
      return null;
    }
    const { plan, changes } = planned;
    const names = plan.invocations.map(({ name }) => name);
    const newKeys = names.filter((name) => fields(`new-key ${name}`));
    // The user has seen each uncertain input, and an empty object accepts it.
    const doubted = plan.invocations.filter(({ doubt }) => doubt !== null);
    const inputs = Object.fromEntries(doubted.map(({ name }) => [name, {}]));
    const body = { changes, inputs, newKeys, stamp: plan.stamp };
    return reported(await post('repair', place, body), `${idOf(entity)} is changed.`);
  }

  return (
    <Dialog
      title={`Repair ${idOf(entity)}`}
      action={planned ? 'Repair' : 'Show plan'}
      submit={submit}
    >
      <p>
        A repair sets fields of the context, and resumes the entity. Its state stays, and so does
        what it has already sent.
      </p>
      <div onInput={() => setPlanned(undefined)}>
        <JsonField
          name="changes"
          label="Fields to set, as JSON"
          example='{ "address": { "zip": "10115" } }'
        />
      </div>
      {planned && <PlanDetails plan={planned.plan} />}
    </Dialog>
  );
}

function PlanDetails({ plan }: { plan: Plan }) {
  const { differences, migration = [], invocations, moreEvents } = plan;
  return (
    <section class="plan" aria-label="Plan">
      <h3>Changes</h3>
      {differences.length === 0 && <p>The entity has these values already.</p>}
      <Differences differences={differences} />
      {migration.length > 0 && <h3>Its migration then changes</h3>}
      <Differences differences={migration} />
      {invocations.length > 0 && <h3>Work that restarts</h3>}
      {invocations.map(({ name, part, value, doubt, key, isChanged }) => (
        <div key={name} class="planned">
          <p>
            <b>{name}</b>, with the {part} <Preview value={value} />
          </p>
          {doubt !== null && (
            <p class="callout warn">
              {doubt === 'sent'
                ? 'It has already sent its request. Only a new idempotency key sends it again.'
                : `This ${part} cannot be recomputed from the new context, and may be out of date.`}
            </p>
          )}
          {key !== null && (isChanged || doubt !== null) && (
            <Checkbox name={`new-key ${name}`}>
              Use a new idempotency key. If a call with <code>{key.value}</code> has reached its
              provider, the work is then done twice. With the old key, the provider may repeat its
              old answer.
            </Checkbox>
          )}
        </div>
      ))}
      {moreEvents > 0 && <p>And {counted(moreEvents, 'more event')}.</p>}
    </section>
  );
}

function Differences({ differences }: Pick<Plan, 'differences'>) {
  return (
    <ul>
      {differences.map(({ path, from, to, lostTypes }) => (
        <li key={path}>
          <code>{path}</code>{' '}
          <del>
            <Preview value={from} />
          </del>{' '}
          →{' '}
          <ins>
            <Preview value={to} />
          </ins>
          {lostTypes && ` (loses the type ${lostTypes.join(', ')})`}
        </li>
      ))}
    </ul>
  );
}
