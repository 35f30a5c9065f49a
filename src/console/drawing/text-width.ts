/** Estimates the rendered width of a string, so that boxes and labels can be sized for it. */

/** Advance widths of IBM Plex Sans from the space to "~", in thousandths of the letter size. */
const WIDTHS = {
  /** Weight 600: the names of states. */
  name: [
    236, 309, 471, 656, 600, 960, 713, 260, 337, 337, 556, 600, 299, 402, 299, 285, 600, 600, 600,
    600, 600, 600, 600, 600, 600, 600, 319, 319, 600, 600, 600, 493, 899, 682, 663, 630, 689, 600,
    577, 712, 719, 423, 536, 678, 521, 817, 719, 712, 641, 712, 664, 599, 596, 689, 643, 952, 655,
    632, 599, 329, 437, 329, 600, 559, 600, 559, 600, 508, 600, 558, 353, 550, 588, 275, 275, 562,
    288, 888, 588, 563, 600, 600, 393, 493, 368, 588, 524, 819, 544, 524, 502, 363, 376, 363, 600,
  ],
  /** Weight 450 in 85 % of the width: everything else in a drawing. */
  label: [
    222, 275, 410, 653, 562, 882, 658, 234, 316, 316, 456, 564, 265, 376, 265, 256, 564, 564, 564,
    564, 564, 564, 564, 564, 564, 564, 280, 280, 564, 564, 564, 454, 840, 621, 617, 581, 637, 553,
    531, 658, 668, 384, 485, 609, 478, 764, 668, 667, 580, 667, 609, 546, 560, 641, 585, 858, 589,
    568, 551, 302, 377, 302, 564, 529, 564, 510, 552, 471, 552, 519, 314, 507, 540, 243, 244, 506,
    256, 825, 540, 527, 552, 552, 353, 454, 328, 540, 472, 738, 487, 478, 447, 329, 315, 329, 564,
  ],
} as const;

const FIRST = ' '.charCodeAt(0);
/** The width that is assumed for a character outside the table. */
const UNKNOWN = 650;

const SIZES = { name: 13, label: 11.5 } as const;

export function textWidth(text: string, style: keyof typeof WIDTHS): number {
  const widths: readonly number[] = WIDTHS[style];
  const sum = Array.from(
    text,
    (letter) => widths[letter.normalize('NFKC').charCodeAt(0) - FIRST] ?? UNKNOWN,
  );
  return (sum.reduce((all, each) => all + each, 0) / 1_000) * SIZES[style];
}

/** Breaks a text between its words, so that lines are hardly wider than `most`. */
export function wrapped(text: string, most: number): readonly string[] {
  const lines: string[] = [];
  for (const word of text.split(' ')) {
    const last = lines.at(-1);
    const longer = `${last} ${word}`;
    if (last === undefined || textWidth(longer, 'label') > most) lines.push(word);
    else lines[lines.length - 1] = longer;
  }
  return lines;
}
