import { UnsupportedXStateError } from '../errors/xstate.ts';

export function unsupported(what: string): Error {
  return new UnsupportedXStateError(what);
}
