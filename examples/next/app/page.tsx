import { redirect } from 'next/navigation';
import { orders } from '@/lib/orders';

async function createOrder(): Promise<void> {
  'use server';
  const { key } = await orders.create(crypto.randomUUID());
  redirect(`/orders/${key}`);
}

export default function Home() {
  return (
    <form action={createOrder}>
      <button type="submit">New order</button>
    </form>
  );
}
