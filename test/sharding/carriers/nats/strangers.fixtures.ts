import { Envelope } from '../../../../src/sharding/envelope/envelope.ts';
import type { CarriedTransport } from '../../../../src/sharding/requests/carried-transport.ts';

export const ask = (transport: CarriedTransport, data = '') =>
  transport
    .request(new Envelope({ shard: 7, type: 'x', data }))
    .then((answer) => Buffer.from(answer).toString());
