import { revalidatePath } from 'next/cache';
import { redirect } from 'next/navigation';
import { connection } from 'next/server';
import { orders } from '@/lib/orders';

export default async function Home() {
  // Each visit gets its key before the click, so a double click creates one order.
  await connection();
  const key = crypto.randomUUID();

  async function createOrder(): Promise<void> {
    'use server';
    await orders.create(key);
    revalidatePath('/'); // The Back button must not bring the used key back.
    redirect(`/orders/${key}`);
  }

  return (
    <form action={createOrder}>
      <button type="submit">New order</button>
    </form>
  );
}
