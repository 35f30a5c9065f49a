/** What the shop sells beside seats. Each extra has its own supplier, and so its own shipment. */
export const EXTRAS = {
  programme: { title: 'Programme book', cents: 900, readyInMs: 0 },
  poster: { title: 'Signed poster', cents: 1_500, readyInMs: 2 * 60_000 },
  vinyl: { title: 'Cast recording', cents: 3_200, readyInMs: 24 * 3_600_000 },
};

export type Extra = keyof typeof EXTRAS;

export const EXTRA_NAMES = Object.keys(EXTRAS) as Extra[];

/** A shipment, as its order knows it. It is `ordered` until the order is paid. */
export interface Shipment {
  extra: Extra;
  /** The price at the time of the order, so that a later change does not alter a refund. */
  cents: number;
  status: 'ordered' | 'open' | 'shipped' | 'cancelled';
}

export const shipmentsOf = (extras: readonly Extra[] = []) =>
  extras.map((extra): Shipment => ({ extra, cents: EXTRAS[extra].cents, status: 'ordered' }));

export const priceOf = (shipments: readonly Shipment[]) =>
  shipments.reduce((total, { cents }) => total + cents, 0);

/** The customer keeps what has been shipped, and gets the rest of the money back. */
export const refundOf = ({ cents, shipments }: { cents: number; shipments: readonly Shipment[] }) =>
  cents - priceOf(shipments.filter(({ status }) => status === 'shipped'));
