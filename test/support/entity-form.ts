/**
 * The form in which shared fixtures define their entities. It is `defineKind`, which the guide
 * teaches. `.ci/variant deprecated-form` repeats those tests with the form without `defineKind`.
 */
import { KIND_POLICIES, LEGACY_POLICIES } from '../../src/durable/compat/policies.ts';

export type EntityForm = 'kind' | 'deprecated';

export const DEFAULT_FORM: EntityForm =
  process.env.CHARTMESH_TEST_FORM === 'deprecated' ? 'deprecated' : 'kind';

export function policiesOf(form = DEFAULT_FORM) {
  return form === 'kind' ? KIND_POLICIES : LEGACY_POLICIES;
}
