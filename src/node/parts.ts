import type { Damper } from './damper.ts';
import type { DialBack } from './dialling/dial-back.ts';
import type { DialParts } from './dialling/dialling.ts';
import type { FastRedials } from './dialling/fast-redials.ts';
import type { GuestLinks } from './dialling/guest-links.ts';
import type { Newcomer } from './dialling/newcomer.ts';
import type { PendingPeers } from './dialling/pending-peers.ts';
import type { Renewals } from './dialling/renewals.ts';
import type { Revocations } from './dialling/revocations.ts';
import type { Rotation } from './dialling/rotation.ts';
import type { Seeds } from './dialling/seeds.ts';

/** The parts of all folders of `node/`. */
export interface NodeParts extends DialParts {
  readonly damper: Damper;
  readonly dialBack: DialBack;
  /** Null unless this node is a guest. */
  readonly guestLinks: GuestLinks | null;
  readonly pendingPeers: PendingPeers;
  readonly fastRedials: FastRedials;
  readonly newcomer: Newcomer;
  readonly renewals: Renewals;
  readonly revocations: Revocations;
  readonly rotation: Rotation;
  readonly seeds: Seeds;
}
