export const frame = (shard: number, bytes = 0, ttlMs = 0) => ({
  ...{ exchange: 0, shard, type: 'x', data: new Uint8Array(bytes), headers: {} },
  ...{ ttlMs, timeoutMs: 0 },
});
