/**
 * Validates with a zod schema. The Standard Schema of zod first runs the schema synchronously. If a
 * check returns a promise, it drops that promise and starts again. A check that then rejects is an
 * unhandled rejection, which ends the process; zod 4.7 prevents that for a refinement, but not for
 * a transform. zod's asynchronous parser runs each check once, but is many times slower. So it is
 * used only for a schema that contains a function which may return a promise.
 */
import type { SchemaIssue, SchemaResult, StandardSchema } from './schema-types.ts';
import { isMiniTransform, openPartsOf } from './zod-parts.ts';

export type Validate = (value: unknown) => SchemaResult | Promise<SchemaResult>;

interface Failure {
  readonly error: { readonly issues: readonly SchemaIssue[] };
}

type Parsed =
  { readonly success: true; readonly data: unknown } | ({ readonly success: false } & Failure);

interface ZodSchema extends StandardSchema {
  safeParse(value: unknown): Parsed;
  safeParseAsync(value: unknown): Promise<Parsed>;
}

/** A schema of zod 4, but not of zod/mini. */
interface ChainedSchema extends ZodSchema {
  transform(convert: (value: unknown) => SchemaResult): ChainedSchema;
  catch(convert: (failure: Failure) => SchemaResult): ChainedSchema;
}

export function isZodSchema(schema: StandardSchema): schema is ZodSchema {
  return schema['~standard'].vendor === 'zod' && 'safeParseAsync' in schema;
}

/**
 * Returns the result of a synchronous schema at once, so that no later call overtakes this one.
 * With zod 3 and zod/mini only the Standard Schema can do that, so its fault remains for them.
 */
export function zodValidator(schema: ZodSchema): Validate {
  if (!isChained(schema)) return standard(schema);
  return lazily(() => (openPartsOf(schema).length === 0 ? standard(schema) : singleRun(schema)));
}

/** For where a schema must be synchronous. No value affects the result for a later one. */
export function syncZodValidator(schema: ZodSchema): Validate {
  // The Standard Schema of zod 3 stays asynchronous once a check has returned a promise.
  if (!('_zod' in schema)) return (value) => resultOf(schema.safeParse(value));
  // In the asynchronous parser, a transform of zod/mini always returns a promise.
  return lazily(() =>
    openPartsOf(schema).some(isMiniTransform) ? standard(schema) : zodValidator(schema),
  );
}

/** For where the result is always awaited. */
export function asyncZodValidator(schema: ZodSchema): Validate {
  const parse: Validate = (value) => schema.safeParseAsync(value).then(resultOf);
  if (!('_zod' in schema)) return parse;
  return lazily(() => (openPartsOf(schema).length === 0 ? standard(schema) : parse));
}

function standard(schema: ZodSchema): Validate {
  return (value) => schema['~standard'].validate(value);
}

/** A recursive schema may name schemas that are not defined yet when its validator is created. */
function lazily(choose: () => Validate): Validate {
  let validate: Validate | undefined;
  return (value) => {
    validate ??= choose();
    return validate(value);
  };
}

function resultOf(parsed: Parsed): SchemaResult {
  return parsed.success ? { value: parsed.data } : parsed.error;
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
