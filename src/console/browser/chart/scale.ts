/** The scales at which a chart is shown. At 1, its labels have 11.5 pixels. */

export interface Size {
  readonly width: number;
  readonly height: number;
}

export const MAX_SCALE = 2;
const ZOOM_STEP = 1.25;
/** The smallest scale when zooming out, unless the whole chart only fits at a smaller one. */
const MIN_SCALE = 0.5;

/** A chart shrinks to this scale, if that avoids scrolling sideways. */
const NARROWEST = 0.7;
/** A tall chart shrinks to this scale, if most of it is then visible. */
const SHORTEST = 0.85;
/**
 * The scale of a chart that has to scroll sideways in any case, and so would gain nothing from
 * smaller text.
 */
const SCROLLING = 0.9;
/** A small chart grows to this scale. */
const LARGEST = 1.15;

/** The scale at which the whole chart is visible. */
export function fittingScale(chart: Size, room: Size): number {
  return Math.min(room.width / chart.width, room.height / chart.height, LARGEST);
}

/** The scale before the user chooses one. It keeps the labels readable. */
export function initialScale(chart: Size, room: Size): number {
  const across = room.width / chart.width;
  if (across < NARROWEST) return SCROLLING;
  const fitting = fittingScale(chart, room);
  return Math.min(across, fitting < MIN_SCALE ? 1 : Math.max(SHORTEST, fitting));
}

export function zoomed(scale: number, steps: number, fitting: number): number {
  const least = Math.min(MIN_SCALE, fitting);
  return Math.min(MAX_SCALE, Math.max(least, scale * ZOOM_STEP ** steps));
}
