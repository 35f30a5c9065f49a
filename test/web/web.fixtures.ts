export const refusal = (status: number, reason: string, delivered = 'no') => ({
  status,
  error: { reason, delivered },
});
export const ADD = { kind: 'orders', key: 'o-1', event: { type: 'add', cents: 5 }, once: 'a' };
