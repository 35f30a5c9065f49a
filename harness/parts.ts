/** Parts of a node for direct use by campaigns. The build creates dist/parts.js from this file. */
export { Actors } from '../src/actors/actors.ts';
export { LocalCluster } from '../src/api/cluster.ts';
export { systemPorts } from '../src/api/config/cluster-ports.ts';
export { patched } from '../src/codec/patch.ts';
export { Reader } from '../src/codec/reader.ts';
export { Writer } from '../src/codec/writer.ts';
export { shardOf } from '../src/durable/entity/kind/shard-of.ts';
export { writeStatement } from '../src/durable/store/postgres/writes.ts';
export { openDatabase } from '../src/durable/store/sqlite/driver.ts';
export { TOPICS } from '../src/limits/topics.ts';
export { systemKeys } from '../src/system/keys.ts';
export { encode } from '../src/wire/codec.ts';
export { readData } from '../src/wire/data.ts';
export { FRAME, FrameReader, frame, HEADER_BYTES } from '../src/wire/framing/frame.ts';
export { AcceptorHandshake, DialerHandshake, STATUS } from '../src/wire/handshake/handshake.ts';
export { SUITE } from '../src/wire/handshake/terms.ts';
export { decodeControl, encodeControl } from '../src/wire/messages.ts';
export { recordProtection } from '../src/wire/record-protection.ts';
