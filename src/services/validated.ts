import {
  isSchema,
  issuesText,
  plainIssues,
  type SchemaResult,
  type StandardSchema,
  validatorOf,
} from '../actors/running/standard-schema.ts';
import { isThenable } from '../codec/realm.ts';
import { InvalidArgumentError } from '../errors/actors.ts';
import { ServiceError } from '../errors/service.ts';
import { preview } from '../errors.ts';
import { SERVICES } from '../limits/services.ts';
import type { ServiceCall } from './methods.ts';

/** A Standard Schema, with the types of the values that it takes and returns. */
type TypedSchema<TInput, TOutput> = StandardSchema & {
  readonly '~standard': {
    readonly types?: { readonly input: TInput; readonly output: TOutput } | undefined;
  };
};

/**
 * Returns a method for `actors.serve` that validates its input, and then calls `run` with the
 * schema's output. `schema` is a [Standard Schema](https://standardschema.dev), such as one from
 * valibot or zod, and may be asynchronous.
 *
 * Bad input never reaches `run`. It fails the call with a `ServiceError` whose `code` is
 * `'invalid'`, and whose `data.issues` lists at most 100 issues, each as `{ message, path }`. If
 * the schema itself throws, that is treated like an unexpected exception in the method.
 *
 * See `docs/reference/services.md` for the cost of a schema of zod.
 *
 * @example
 * ```ts
 * import { Cluster, validated } from 'chartmesh';
 * import * as v from 'valibot';
 *
 * const greet = validated(v.object({ name: v.string() }), ({ name }) => `Hello, ${name}`);
 * await Cluster.actors.serve('greeter', { greet });
 * ```
 *
 * @throws InvalidArgumentError
 */
export function validated<TInput, TOutput, TReply, TMeta extends object = Record<string, unknown>>(
  schema: TypedSchema<TInput, TOutput>,
  run: (input: NoInfer<TOutput>, call: ServiceCall<TMeta>) => TReply | PromiseLike<TReply>,
): (input: TInput, call: ServiceCall<TMeta>) => Promise<TReply> {
  if (!isSchema(schema)) {
    const rule = 'must be a Standard Schema, such as v.object({ id: v.string() }) from valibot';
    throw new InvalidArgumentError(`schema ${rule}, got ${preview(schema)}`, 'schema');
  }
  if (typeof run !== 'function') {
    throw new InvalidArgumentError(`run must be a function, got ${preview(run)}`, 'run');
  }
  const validate = validatorOf(schema);
  return async function (this: unknown, input, call) {
    const pending = validate(input);
    if (!isThenable(pending)) return await run.call(this, outputOf<TOutput>(pending), call);
    const result = await pending;
    // A test that calls the method directly may pass no call, or one without a signal.
    call?.signal?.throwIfAborted();
    return await run.call(this, outputOf<TOutput>(result), call);
  };
}

function outputOf<TOutput>(result: SchemaResult): TOutput {
  if (result.issues === undefined) return result.value as TOutput;
  const issues = plainIssues(result.issues, SERVICES.maxIssues);
  throw new ServiceError('invalid', `Invalid input: ${issuesText(result.issues)}`, { issues });
}
