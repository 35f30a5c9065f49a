/**
 * The messages of a call, which is an ordinary ask to a replica's actor. They are objects, so that
 * a `NotSerializableError` has a readable path, and so that a later release can add fields.
 */
import { ServiceError } from '../../errors/service.ts';
import { fieldsOf } from '../../fields.ts';

export interface CallRequest {
  readonly method: string;
  readonly input: unknown;
  readonly meta?: object;
}

export type CallReply =
  { readonly reply: unknown } | { readonly error: Pick<ServiceError, 'code' | 'message' | 'data'> };

export function errorReply({ code, message, data }: ServiceError): CallReply {
  return { error: { code, message, data } };
}

/** Returns the result of the method. @throws ServiceError */
export function resultOf(answer: unknown): unknown {
  const { reply, error } = fieldsOf(answer);
  if (error === undefined) return reply;
  const { code, message, data } = fieldsOf(error);
  throw new ServiceError(typeof code === 'number' ? code : String(code), String(message), data);
}
