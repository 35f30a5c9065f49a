/** Lists the unfinished steps and requests of a stored entity, for operators and `snapshot()`. */
import type { StepProgress, StoredActor, StoredStep } from '../record/entity-record.ts';

interface Invoked {
  /** The actor's id. For an actor inside a child machine, it is a path such as `child/actor`. */
  readonly id: string;
  /** The actor's name in `setup({ actors })`. */
  readonly name: string;
}

/** A `step` that has not ended. */
export interface OpenStep extends Invoked, StepProgress {
  /** The idempotency key, which is the same for all attempts. */
  readonly key: string;
}

/** An `askEntity` that has no reply yet. */
export interface OpenQuestion extends Invoked {
  /** The receiver of the request, as `kind/key`. */
  readonly entity: string;
}

/** The unfinished work of an entity. Empty lists are omitted. */
export interface OpenWork {
  readonly steps?: readonly OpenStep[];
  readonly questions?: readonly OpenQuestion[];
}

export function openWorkOf(root: StoredActor): OpenWork {
  const steps: OpenStep[] = [];
  const questions: OpenQuestion[] = [];
  const visit = ({ children = {} }: StoredActor, way: string) => {
    for (const [own, { src: name, snapshot }] of Object.entries(children)) {
      const { status, key = '', step, asked } = snapshot;
      if (status !== 'active') continue;
      const id = way + own;
      if (step) steps.push({ id, name, key, ...withoutBookkeeping(step) });
      else if (asked !== undefined) questions.push({ id, name, entity: asked });
      else visit(snapshot, `${id}/`);
    }
  };
  visit(root, '');
  return { ...(steps.length > 0 && { steps }), ...(questions.length > 0 && { questions }) };
}

function withoutBookkeeping({
  uncounted: _u,
  hasAdvanced: _a,
  queuedAt: _q,
  ...shown
}: StoredStep): StepProgress {
  return shown;
}
