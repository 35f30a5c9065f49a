/**
 * Keeps a followed room's context on a node that watches it, and applies the patches of the owner's
 * `Journal`. Successive contexts share their unchanged parts, so nothing may modify them, and the
 * application must get only copies.
 */
import { patched } from '../codec/patch.ts';
import { ROOM_PATCHES } from '../limits/rooms.ts';
import type { Update } from './protocol.ts';
import type { RoomCodec } from './room-codec.ts';

export interface Stamped {
  readonly stamp: number;
  readonly context: unknown;
}

/** No journal uses this stamp, so the owner answers it with a whole context. */
const NOTHING: Stamped = { stamp: 0, context: undefined };

export class Mirror {
  /** A request names the stamp of this context, and keeps it as the base for its reply. */
  newest = NOTHING;

  /** Returns the update with its whole context, or undefined if its patches cannot be applied. */
  restore(update: Update, base: Stamped, codec: Pick<RoomCodec, 'decode'>): Update | undefined {
    const [id, revision, state, version, delays, stamp, patches] = update;
    if (!state || stamp === undefined) {
      this.newest = NOTHING;
      return update;
    }
    let { context } = state;
    if (patches) {
      // Another update may have brought some of these patches already.
      const from = [this.newest, base].find((each) => isWithin(stamp - each.stamp, patches.length));
      if (!from) return undefined;
      const lacking = patches.slice(patches.length - (stamp - from.stamp));
      const decoded = lacking.map((bytes) => codec.decode(bytes));
      if (decoded.includes(null)) return undefined;
      try {
        context = decoded.reduce(patched, from.context);
      } catch {
        // A splice of fields is malformed.
        return undefined;
      }
    }
    const isOvertaken = isWithin(this.newest.stamp - stamp, ROOM_PATCHES.maxPatches);
    if (!isOvertaken) this.newest = { stamp, context };
    return [id, revision, { ...state, context }, version, delays, stamp];
  }
}

function isWithin(lag: number, maxLag: number): boolean {
  return lag >= 0 && lag <= maxLag;
}
