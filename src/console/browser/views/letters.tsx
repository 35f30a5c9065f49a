/** Dead letters: the messages that entities have refused. */
import type { Place } from '../../protocol/place.ts';
import type { Letter, LettersView } from '../../protocol/views.ts';
import { ActionButton } from '../actions/action-button.tsx';
import { LettersDialog } from '../actions/bulk-actions.tsx';
import {
  Age,
  Badge,
  By,
  Card,
  Empty,
  EntityLink,
  Gaps,
  Heading,
  Unknown,
} from '../parts/elements.tsx';
import { href } from '../parts/navigation.ts';
import { Tree } from '../parts/tree.tsx';
import { number, titleOf } from '../parts/words.ts';
import { Pager } from './pager.tsx';

export function LettersPage({ view, place }: { view: LettersView; place: Place }) {
  const { kinds, machine, letters, next, failures } = view;
  return (
    <>
      <Heading title="Dead letters">
        Messages that an entity has refused. Resend those that should still run, and discard the
        others.
      </Heading>
      <Gaps failures={failures} />
      {kinds.length > 1 && (
        <div class="segments">
          {kinds.map((kind) => (
            <a
              key={kind.machine}
              href={href({ view: 'dead-letters', machine: kind.machine })}
              aria-current={kind.machine === machine}
            >
              {`${titleOf(kind.machine)} (${number(kind.count)})`}
            </a>
          ))}
        </div>
      )}
      {machine === null || (letters.length === 0 && !place.after) ? (
        <div class="card">
          {machine === null && failures.length > 0 ? (
            <Unknown what="dead letters" />
          ) : (
            <Empty icon="check" title="No dead letters" />
          )}
        </div>
      ) : (
        <Card title={titleOf(machine)} aside={<Buttons machine={machine} />}>
          <Letters machine={machine} letters={letters} showsEntity />
          <Pager place={{ ...place, machine }} next={next} />
        </Card>
      )}
    </>
  );
}

/** Without `letter`, the buttons act on all dead letters of the kind. */
function Buttons({ machine, letter }: { machine: string; letter?: Pick<Letter, 'id' | 'reason'> }) {
  const suffix = letter ? '' : ' all';
  const dialog = (action: 'resend' | 'discard') => (
    <LettersDialog action={action} place={{ machine }} letter={letter} />
  );
  return (
    <div class="buttons">
      <ActionButton right="deadLetters" look="small" dialog={dialog('resend')}>
        Resend{suffix}
      </ActionButton>
      <ActionButton right="deadLetters" look="small danger" dialog={dialog('discard')}>
        Discard{suffix}
      </ActionButton>
    </div>
  );
}

interface LettersProps {
  machine: string;
  letters: readonly Letter[];
  showsEntity: boolean;
}

export function Letters({ machine, letters, showsEntity }: LettersProps) {
  return (
    <ul class="letters">
      {letters.map(({ id, key, at, reason, error, by, event }) => {
        const { type = 'not an event', ...data }: { type?: unknown } = Object(event);
        return (
          <li key={id}>
            <div>
              <p>
                <b>{String(type)}</b>
                {showsEntity && (
                  <>
                    {' to '}
                    <EntityLink link={{ kind: titleOf(machine), key }} />
                  </>
                )}{' '}
                <By by={by} />{' '}
                <span class="soft">
                  · <Age since={at} /> ago
                </span>
              </p>
              <p class="soft">
                <Badge tone="warn">{reason}</Badge> {error}
              </p>
              {Object.keys(data).length > 0 && <Tree value={data} />}
            </div>
            <Buttons machine={machine} letter={{ id, reason }} />
          </li>
        );
      })}
    </ul>
  );
}
