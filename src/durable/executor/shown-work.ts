/** The steps and questions of a stored entity, for people and for `snapshot()`. */
import type { StepProgress, StoredActor, StoredStep } from '../record/entity-record.ts';

interface Invoked {
  /** Of the actor. The ids of the machines around it come first, with slashes. */
  readonly id: string;
  /** In `setup({ actors })`. */
  readonly name: string;
}

/** A `step` that has not ended. */
export interface OpenStep extends Invoked, StepProgress {
  /** All its attempts have this key. */
  readonly key: string;
}

/** An `askEntity` that has no answer yet. */
export interface OpenQuestion extends Invoked {
  /** The entity that is asked, as `kind/key`. */
  readonly entity: string;
}

/** A list that would be empty is missing. */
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
  ...shown
}: StoredStep): StepProgress {
  return shown;
}
