/** The React page of the browser tests, for the server and for the browser. */
import { useSelector } from '@xstate/react';
import { createElement as h, StrictMode } from 'react';
import type { Client, FirstState } from '../../../src/client/index.ts';
import type { Api } from './server.ts';

export type ShopClient = Client<NonNullable<Api['~kinds']>>;

interface OrderProps {
  readonly client: ShopClient;
  readonly id: string;
  readonly initial: FirstState | undefined;
}

function Order({ client, id, initial }: OrderProps) {
  const order = client.entity('orders', id, { initial });
  const state = useSelector(order, (snapshot) => snapshot);
  const button = (text: string, isPossible: boolean, onClick: () => void) =>
    h('button', { type: 'button', disabled: !isPossible, onClick }, text);
  return h(
    'section',
    { id },
    h('p', null, state.context ? `${state.context.cents} cents` : state.status),
    button('Place', state.status === 'missing', () => void order.create({ cents: 0 })),
    button('Add', state.can({ type: 'add' }), () => order.send({ type: 'add', cents: 100 })),
    button('Pay', state.can({ type: 'pay' }), () => order.send({ type: 'pay' })),
  );
}

interface AppProps {
  readonly client: ShopClient;
  readonly first: readonly FirstState[];
  readonly ids?: readonly string[];
}

/** React keys an order by its index, so another id goes to a component that is already mounted. */
export function App({ client, first, ids = first.map(({ key }) => key) }: AppProps) {
  const orders = ids.map((id, at) => h(Order, { key: at, client, id, initial: first[at] }));
  return h(StrictMode, null, orders);
}
