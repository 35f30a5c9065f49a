/**
 * Validates with a zod schema. The Standard Schema of zod first runs the schema synchronously. If a
 * check returns a promise, it drops that promise and starts again. A check that then rejects is an
 * unhandled rejection, which ends the process. zod's asynchronous parser runs each check once.
 */
import { isThenable } from '../../codec/realm.ts';
import type { SchemaIssue, SchemaResult, StandardSchema } from './schema-types.ts';

export type Validate = (value: unknown) => SchemaResult | Promise<SchemaResult>;

interface Failure {
  readonly error: { readonly issues: readonly SchemaIssue[] };
}

interface ZodSchema extends StandardSchema {
  safeParseAsync(
    value: unknown,
  ): Promise<
    { readonly success: true; readonly data: unknown } | ({ readonly success: false } & Failure)
  >;
}

/** A schema of zod 4, but not of zod/mini. */
interface ChainedSchema extends ZodSchema {
  transform(convert: (value: unknown) => SchemaResult): ChainedSchema;
  catch(convert: (failure: Failure) => SchemaResult): ChainedSchema;
}

export function isZodSchema(schema: StandardSchema): schema is ZodSchema {
  return schema['~standard'].vendor === 'zod' && 'safeParseAsync' in schema;
}

export function zodValidator(schema: ZodSchema): Validate {
  return isChained(schema) ? singleRun(schema) : asyncOnceSeen(schema);
}

/** zod documents `_zod` as the way to distinguish version 4 from version 3. */
function isChained(schema: ZodSchema): schema is ChainedSchema {
  return '_zod' in schema && 'transform' in schema && 'catch' in schema;
}

/**
 * Always uses the asynchronous parser. That parser awaits nothing unless a check returns a promise,
 * so the appended steps reveal the result of a synchronous schema before the call returns.
 */
function singleRun(schema: ChainedSchema): Validate {
  let isParsing = false;
  let immediate: SchemaResult | undefined;
  const noted = (result: SchemaResult) => {
    if (isParsing) immediate = result;
    return result;
  };
  const noting = schema
    .transform((value) => noted({ value }))
    .catch(({ error }) => noted({ issues: error.issues }));
  return (value) => {
    // A check may cause another validation with the same schema.
    const wasParsing = isParsing;
    isParsing = true;
    const parsed = noting.safeParseAsync(value);
    const result = immediate;
    [isParsing, immediate] = [wasParsing, undefined];
    return (
      result ?? parsed.then((late) => (late.success ? (late.data as SchemaResult) : late.error))
    );
  };
}

/**
 * With zod 3 and zod/mini, the asynchronous parser would delay synchronous schemas too, and so
 * reorder calls. It is therefore used only once the schema has returned a promise.
 */
function asyncOnceSeen(schema: ZodSchema): Validate {
  let isAsync = false;
  return (value) => {
    if (isAsync) {
      const parsed = schema.safeParseAsync(value);
      return parsed.then((result) => (result.success ? { value: result.data } : result.error));
    }
    const result = schema['~standard'].validate(value);
    if (!isThenable(result)) return result;
    // zod also returns a promise, which it rejects, if a synchronous check has thrown.
    return result.then((late) => {
      isAsync = true;
      return late;
    });
  };
}
