/** Traces of requests. They travel as W3C headers, which every carrier and release passes on. */

import { isThenable } from '../../codec/realm.ts';
import type { Clock } from '../../ports.ts';
import { Envelope } from '../envelope/envelope.ts';
import { checkHeaders } from '../envelope/headers.ts';
import { Call } from './call.ts';
import type { Carrier } from './carrier.ts';
import type { ServerHandler } from './transport.ts';

const HEADER = 'traceparent';
const STATE_HEADER = 'tracestate';

/** Adds the trace headers to an envelope, unless it has them already or they exceed its limits. */
export function withTrace(envelope: Envelope, trace: string | undefined, clock: Clock): Envelope {
  if (trace === undefined || envelope.getHeader(HEADER) !== undefined) return envelope;
  const [parent = trace, ...rest] = trace.split(' ');
  const state = rest.length > 0 && { [STATE_HEADER]: rest.join(' ') };
  const headers = { ...envelope.headers, [HEADER]: parent, ...state };
  try {
    checkHeaders(headers);
  } catch {
    return envelope;
  }
  return new Envelope({ ...envelope, headers }, clock, envelope.ttl());
}

/** Runs the handler within the trace of each request. */
export function traced(handler: ServerHandler, carrier: Pick<Carrier, 'probe'>): ServerHandler {
  if (carrier.probe === undefined) return handler;
  return (envelope, context) => {
    const { probe } = carrier;
    const trace = probe ? envelope.getHeader(HEADER) : undefined;
    if (!probe || trace === undefined) return handler(envelope, context);
    const state = envelope.getHeader(STATE_HEADER);
    const work = probe.begin('shard', envelope.type, state ? `${trace} ${state}` : trace);
    // Keep the trace on the call: a key's actor handles the request later, in another context.
    if (context instanceof Call) context.work = work;
    const failed = (error: unknown): never => {
      work.end(true);
      throw error;
    };
    try {
      const result = work.run(() => handler(envelope, context));
      if (!isThenable(result)) {
        work.end(false);
        return result;
      }
      return Promise.resolve(result).then((value) => {
        work.end(false);
        return value;
      }, failed);
    } catch (error) {
      return failed(error);
    }
  };
}
