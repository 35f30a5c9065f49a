/** The subjects of messages: `<prefix>.shard.<shard>` for requests, and an inbox for answers. */
import { InvalidShardingOptionError } from '../../../errors/sharding.ts';
import type { NotifyId, RequestFrame } from '../../requests/carrier.ts';

/** The queue group of all subscribers. The server gives each message to one member of the group. */
export const OWNERS = 'owners';

/** Tokens between dots, without the wildcards `*` and `>`. */
const SUBJECT = /^[^\s.*>]+(\.[^\s.*>]+)*$/;
const MAX_PREFIX_LENGTH = 255;
/** Prefix of the names for parts. No exchange number starts with this text. */
const PARTS = 'p~';

/** @throws InvalidShardingOptionError */
export function checkPrefix(name: string, prefix: unknown): void {
  if (typeof prefix === 'string' && prefix.length <= MAX_PREFIX_LENGTH && SUBJECT.test(prefix)) {
    return;
  }
  const rule = 'a NATS subject without wildcards and spaces';
  throw new InvalidShardingOptionError(`${name} must be ${rule}`, prefix);
}

export type ShardSubjects = ReturnType<typeof shardSubjects>;

export function shardSubjects(prefix: string) {
  const requests = `${prefix}.shard.`;
  return {
    ofShard: (shard: number) => requests + shard,
    /** The subject for cancelled requests of a shard. */
    ofCancels: (shard: number) => `${prefix}.cancel.${shard}`,
    /** The shard of a subject for requests; null for any other subject. */
    shardOf: (subject: string) =>
      subject.startsWith(requests) ? Number(subject.slice(requests.length)) : null,
  };
}

/**
 * The name under which the answer to a request arrives in the inbox. The sender keeps no record of
 * a notify, so its name holds the shard and the type. `id` tells offered notifies apart.
 */
export function nameOf({ exchange, shard, type }: RequestFrame, id = 0): string {
  if (exchange !== 0) return nameOfExchange(exchange, shard);
  return `0~${shard}~${Buffer.from(type).toString('base64url')}~${id}`;
}

export function nameOfExchange(exchange: number, shard: number): string {
  return `${exchange}~${shard}`;
}

/** 0 for a notify, and NaN for an unknown name. */
export function exchangeOf(name: string): number {
  return Number.parseInt(name, 10);
}

export function notifyOf(name: string): NotifyId {
  const [, , type = ''] = name.split('~');
  return { shard: shardOf(name), type: Buffer.from(type, 'base64url').toString() };
}

export function shardOf(name: string): number {
  return Number(name.split('~')[1]);
}

/** True for the subject of an answer, whatever its prefix: 32 hex digits and an exchange. */
export function isOfAnswer(subject: string): boolean {
  return /\.[0-9a-f]{32}\.\d+~[^.]*$/.test(subject);
}

/** The name for the parts of a request, in the inbox of the subscriber. */
export function nameOfParts(reply: string): string {
  return `${PARTS}${reply.replaceAll('.', '~')}`;
}

export function isOfParts(name: string): boolean {
  return name.startsWith(PARTS);
}
