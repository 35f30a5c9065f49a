/** The chart of one instance, with the path that it has taken. */

import { durationText, elapsedText } from '../../../support/durations.ts';
import type { InstanceView, Transition } from '../../protocol/views.ts';
import { href } from '../parts/navigation.ts';
import { now } from '../parts/platform.ts';
import { countdown } from '../parts/words.ts';
import { ChartDrawing, type Painter } from './drawing.tsx';
import { pathOf } from './path.ts';

interface Props {
  view: InstanceView;
  transitions: readonly Transition[];
  /** The transition that the user points at in the timeline. */
  marked: Transition | undefined;
}

export function PathChart({ view, transitions, marked }: Props) {
  const { machine, states, status } = view;
  const { visits, edges } = pathOf(transitions);
  const tone = view.halted !== null ? 'halted' : view.blocker ? 'blocked' : status;
  const painter: Painter = {
    state: ({ id }, chart) => {
      const [since, visit] = [states[id], visits.get(id)];
      const link = href({ machine, state: id });
      const mark = marked?.active.includes(id) ? ' marked' : '';
      if (since !== undefined) {
        const time = status === 'done' ? undefined : elapsedText(now() - since);
        const says = time ? `, active for ${time}` : ', reached';
        return { look: `current ${tone}${mark}`, says, href: link, seq: visit?.seq, time };
      }
      if (visit) {
        const time = visit.times > 1 ? `${visit.times} times` : durationText(visit.spentMs);
        const says = `, visited in transition ${visit.seq}`;
        return { look: `visited${mark}`, says, href: link, seq: visit.seq, time };
      }
      // A transient state never appears in the result of a transition, so look for it among the
      // edges that were taken.
      const isPassed = [...edges].some((index) => {
        const edge = chart.edges[index];
        return edge?.from === id || edge?.to.includes(id);
      });
      return { look: isPassed ? 'visited' : 'unused', says: '', href: link };
    },
    line: (line, chart) => {
      if (line.edges.some((edge) => marked?.edges.includes(edge))) return 'taken marked';
      if (line.edges.some((edge) => edges.has(edge))) return 'taken';
      const isActive = line.from === chart.id || line.from in states;
      return status === 'active' && isActive ? 'possible' : 'unused';
    },
    delay: (event) => {
      const due = view.delays.find((each) => each.event === event)?.due;
      return due === undefined || status !== 'active' ? undefined : countdown(due - now());
    },
  };
  const focus = `${marked?.seq} ${view.state}`;
  return (
    <div class={marked ? 'path has-mark' : 'path'}>
      <ChartDrawing machine={machine} hash={view.chart} painter={painter} focus={focus} />
    </div>
  );
}
