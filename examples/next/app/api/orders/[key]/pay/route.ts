import { orders } from '@/lib/orders';

/** Pays an order, and responds when the charge has succeeded. */
export async function POST(
  _request: Request,
  { params }: { params: Promise<{ key: string }> },
): Promise<Response> {
  const order = orders.get((await params).key);
  await order.ask({ type: 'pay' });
  return Response.json(await order.result({ timeoutMs: 30_000 }));
}
