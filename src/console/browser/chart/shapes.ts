/** The SVG paths of arrows. */
import type { Point } from '../../drawing/graph.ts';

const BEND = 8;

/** A line with round corners. */
export function linePath(points: readonly Point[]): string {
  const corners = points.slice(1, -1).map(([x, y], index) => {
    const [ax, ay] = points[index] ?? [x, y];
    const [bx, by] = points[index + 2] ?? [x, y];
    const bend = Math.min(BEND, Math.hypot(x - ax, y - ay) / 2, Math.hypot(bx - x, by - y) / 2);
    const towards = (ex: number, ey: number) =>
      `${x + Math.sign(ex - x) * bend},${y + Math.sign(ey - y) * bend}`;
    return `L${towards(ax, ay)}Q${x},${y} ${towards(bx, by)}`;
  });
  return `M${points[0]}${corners.join('')}L${points.at(-1)}`;
}

export function headPath(points: readonly Point[]): string {
  const [ax, ay] = points.at(-2) ?? [0, 0];
  const [x, y] = points.at(-1) ?? [0, 0];
  const [dx, dy] = [Math.sign(x - ax), Math.sign(y - ay)];
  const corner = (side: number) => `L${x - dx * 7 - dy * side},${y - dy * 7 - dx * side}`;
  return `M${x},${y}${corner(3.5)}${corner(-3.5)}Z`;
}
