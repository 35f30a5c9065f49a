/** Runs a Standard Schema, and describes its issues. */

import { isThenable } from '../../codec/realm.ts';
import { shortened, textOf } from '../../errors/short-text.ts';
import type { SchemaIssue, SchemaResult, StandardSchema } from './schema-types.ts';
import {
  asyncZodValidator,
  isZodSchema,
  syncZodValidator,
  type Validate,
  zodValidator,
} from './zod-validator.ts';

export type { SchemaIssue, SchemaResult, StandardSchema };

export type Checked =
  | { readonly ok: true; readonly value: unknown }
  /** `problem` describes the issues, and is short enough for a reply. */
  | { readonly ok: false; readonly problem: string };

/** The most issues that a problem lists, since a message may have thousands. */
const MAX_ISSUES = 5;
/** The message and the path of an issue may quote the input, which can be of any length. */
const MAX_ISSUE_LENGTH = 200;

/** Accepts functions too, because the schemas of arktype are functions. */
export function isSchema(value: unknown): value is StandardSchema {
  if ((typeof value !== 'object' && typeof value !== 'function') || value === null) return false;
  const standard: unknown = Reflect.get(value, '~standard');
  if (typeof standard !== 'object' || standard === null) return false;
  const { version, validate }: { readonly version?: unknown; readonly validate?: unknown } =
    standard;
  return version === 1 && typeof validate === 'function';
}

/** The function that runs a schema. It returns a promise only if the schema does. */
export const validatorOf = cachedValidators(zodValidator);
/** Like `validatorOf`, but the function may return a promise for any schema. */
export const asyncValidatorOf = cachedValidators(asyncZodValidator);
/** Like `validatorOf`, for where a promise is an error. */
const syncValidatorOf = cachedValidators(syncZodValidator);

function cachedValidators(forZod: typeof zodValidator): (schema: StandardSchema) => Validate {
  const validators = new WeakMap<StandardSchema, Validate>();
  return (schema) => {
    const known = validators.get(schema);
    if (known) return known;
    // Some libraries build this object again at each access.
    const standard = schema['~standard'];
    const validate: Validate = isZodSchema(schema)
      ? forZod(schema)
      : (value) => standard.validate(value);
    validators.set(schema, validate);
    return validate;
  };
}

/** Validates a message. Never throws. */
export function check(schema: StandardSchema, message: unknown): Checked {
  try {
    const result = syncValidatorOf(schema)(message);
    if (isThenable(result)) {
      result.then(undefined, () => {});
      // Later messages would overtake this message while the node waits for the promise.
      return { ok: false, problem: 'the schema must be synchronous, but returned a promise' };
    }
    if (result.issues === undefined) return { ok: true, value: result.value };
    return { ok: false, problem: issuesText(result.issues) };
  } catch (error) {
    return { ok: false, problem: shortened(`the schema threw: ${textOf(error)}`) };
  }
}

/**
 * Converts the first issues for a caller. Only their messages and paths are kept, since the issues
 * of some libraries contain the whole schema and the whole input.
 */
export function plainIssues(issues: readonly SchemaIssue[], maxIssues: number) {
  const short = (text: unknown) => shortened(String(text), MAX_ISSUE_LENGTH);
  return Array.from(issues.slice(0, maxIssues), ({ message, path = [] }) => ({
    message: short(message),
    path: Array.from(path, (step) => {
      const key = typeof step === 'object' ? step.key : step;
      return typeof key === 'number' ? key : short(key);
    }),
  }));
}

export function issuesText(issues: readonly SchemaIssue[]): string {
  const shown = issues.slice(0, MAX_ISSUES).map(({ message, path = [] }) => {
    const steps = path.map((step) => String(typeof step === 'object' ? step.key : step));
    return steps.length === 0 ? message : `${steps.join('.')}: ${message}`;
  });
  const more = issues.length - shown.length;
  return shortened(shown.join('; ') + (more > 0 ? `; and ${more} more` : ''));
}
