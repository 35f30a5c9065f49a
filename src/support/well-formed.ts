/** The methods of strings with these names, which the oldest supported browsers lack. */

/** With the flag `u`, a pair of surrogates is one character, so only a lone one matches. */
const LONE_SURROGATES = /[\uD800-\uDFFF]/gu;

export function isWellFormed(text: string): boolean {
  return text.search(LONE_SURROGATES) === -1;
}

export function toWellFormed(text: string): string {
  return text.replace(LONE_SURROGATES, '\uFFFD');
}
