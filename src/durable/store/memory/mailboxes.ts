import { STORE_LINKS } from '../../../limits.ts';
import type { Exchange } from '../../../ports.ts';

interface Box {
  /** When the box was created. A box whose owner has gone is removed after a while. */
  readonly at: number;
  readonly bodies: Uint8Array[];
  readonly notified?: () => void;
}

/** The packets of links through the store that wait for their receivers. */
export class Mailboxes {
  readonly #boxes = new Map<string, Box>();

  exchange({ uid, parcels, notified }: Exchange, now: number): readonly Uint8Array[] {
    for (const [owner, { at }] of this.#boxes) {
      if (Math.abs(now - at) > STORE_LINKS.keptMs) this.#boxes.delete(owner);
    }
    const taken = this.#boxes.get(uid)?.bodies ?? [];
    this.#boxes.set(uid, { at: now, bodies: [], notified });
    for (const { to, body } of parcels) {
      const box = this.#boxes.get(to) ?? { at: now, bodies: [] };
      box.bodies.push(body);
      this.#boxes.set(to, box);
      box.notified?.();
    }
    return taken;
  }

  /** Loses all packets, as a crash of PostgreSQL does. */
  clear(): void {
    this.#boxes.clear();
  }
}
