import { STORE_LINKS } from '../../../limits.ts';
import type { Exchange } from '../../../ports.ts';

interface Box {
  /**
   * When the mailbox was created or last read by its node. The mailbox is removed
   * `STORE_LINKS.keptMs` after this time.
   */
  readonly at: number;
  readonly bodies: Uint8Array[];
  readonly notified?: () => void;
}

/**
 * Holds the packets that nodes send each other through the store (the option `links`), until their
 * receivers take them.
 */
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

  /**
   * Drops all packets that nodes have sent each other through the store. This simulates a crash of
   * PostgreSQL, which keeps them in an unlogged table and so loses them.
   */
  clear(): void {
    this.#boxes.clear();
  }
}
