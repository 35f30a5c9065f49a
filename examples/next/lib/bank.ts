/** Stands for a payment provider, which charges only once for each idempotency key. */
export async function charge(cents: number, idempotencyKey: string): Promise<void> {
  console.log(`charged ${cents} cents with the key ${idempotencyKey}`);
}
