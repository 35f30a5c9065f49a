/** The terms which two nodes agree on: version, suite and features. */

import type { KeySchedule } from '../framing/keys.ts';
import type { Challenge, Hello } from './greeting.ts';
import type { HandshakeFailure } from './outcome.ts';

/** The oldest and the newest wire version of this release. */
const WIRE = { min: 1, max: 1 } as const;

/** One bit per offered suite. No bit means plaintext, which exists only without a secret. */
const SUITE = { plaintext: 0, hmac: 1 } as const;

/** One bit for each ability that older releases do not have. */
export const FEATURE = {
  /** Decodes strings with lone surrogates. */
  brokenText: 1,
  /** Distinguishes guests from members. */
  guests: 2,
} as const;

/** All features of this release. */
export const FEATURES = FEATURE.brokenText | FEATURE.guests;

export interface Terms {
  readonly wire: number;
  readonly suite: number;
  readonly features: number;
}

export interface TermsConfig {
  /** The stretched secrets. The first signs, and all are accepted. Empty without a secret. */
  readonly psks: readonly Uint8Array[];
  readonly features: number;
  readonly wireMin?: number | undefined;
  readonly wireMax?: number | undefined;
}

type Offer = Pick<Hello, 'wireMin' | 'wireMax' | 'suites' | 'features'>;

export function offer(config: TermsConfig): Offer {
  const { wireMin = WIRE.min, wireMax = WIRE.max, features } = config;
  return { wireMin, wireMax, suites: wantedSuite(config), features };
}

/** The newest version known to both nodes. */
export function commonWire(
  config: TermsConfig,
  theirs: Pick<Offer, 'wireMin' | 'wireMax'>,
): number | null {
  const ours = offer(config);
  const newest = Math.min(ours.wireMax, theirs.wireMax);
  return newest >= Math.max(ours.wireMin, theirs.wireMin) ? newest : null;
}

/** The choice of the acceptor from the offer of the dialer. */
export function choose(
  config: TermsConfig,
  hello: Offer,
):
  | { readonly ok: true; readonly terms: Terms }
  | { readonly ok: false; failure: HandshakeFailure } {
  const wire = commonWire(config, hello);
  if (wire === null) return { ok: false, failure: 'version' };
  const suite = wantedSuite(config);
  const hasSecret = hello.suites !== SUITE.plaintext;
  if (hasSecret !== (suite !== SUITE.plaintext)) return { ok: false, failure: 'auth' };
  // The dialer has a secret, but offers only suites of a later release.
  if ((hello.suites & suite) !== suite) return { ok: false, failure: 'version' };
  return { ok: true, terms: { wire, suite, features: common(config.features, hello.features) } };
}

/** Validates the acceptor's choice on the dialer. Returns null if it matches the offer. */
export function faultOf(
  config: TermsConfig,
  chosen: Pick<Challenge, 'wire' | 'suite' | 'features'>,
): HandshakeFailure | null {
  const { wireMin, wireMax, features } = offer(config);
  if (chosen.wire < wireMin || chosen.wire > wireMax) return 'version';
  if (chosen.suite !== wantedSuite(config)) return 'auth';
  return common(chosen.features, features) === chosen.features ? null : 'protocol';
}

function wantedSuite({ psks }: TermsConfig): number {
  return psks.length > 0 ? SUITE.hmac : SUITE.plaintext;
}

function common(a: number, b: number): number {
  return (a & b) >>> 0;
}

export interface SessionKeys {
  /** Null without a secret. Records then have no tag. */
  readonly send: Uint8Array | null;
  readonly receive: Uint8Array | null;
  /** The stretched secret of the proof; null without a secret. */
  readonly psk: Uint8Array | null;
  readonly features: number;
  readonly wire: number;
}

export function sessionKeys(
  role: 'dialer' | 'acceptor',
  schedule: KeySchedule,
  { suite, features, wire }: Terms,
  psk: Uint8Array | null,
): SessionKeys {
  if (suite === SUITE.plaintext) return { send: null, receive: null, psk, features, wire };
  const [sendUse, receiveUse] =
    role === 'dialer' ? (['d2a', 'a2d'] as const) : (['a2d', 'd2a'] as const);
  const send = schedule.key(sendUse);
  return { send, receive: schedule.key(receiveUse), psk, features, wire };
}
