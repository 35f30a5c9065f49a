/** The growth of y per unit of x, by least squares. */
export function slope(points) {
  const n = points.length;
  const meanX = points.reduce((sum, { x }) => sum + x, 0) / n;
  const meanY = points.reduce((sum, { y }) => sum + y, 0) / n;
  const above = points.reduce((sum, { x, y }) => sum + (x - meanX) * (y - meanY), 0);
  const below = points.reduce((sum, { x }) => sum + (x - meanX) ** 2, 0);
  return below === 0 ? 0 : above / below;
}

/** The last share of a list, without the warm-up. */
export function lastShare(list, share) {
  return list.slice(Math.floor(list.length * (1 - share)));
}
