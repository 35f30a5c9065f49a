/** A plot of the entities that have finished in each minute of the last hour, by final state. */
import type { LastHour } from '../../protocol/views.ts';
import { Card, Unknown } from '../parts/elements.tsx';
import { number, timeOfDay } from '../parts/words.ts';

const MINUTES = 60;
const HEIGHT = 80;
const TONES = ['live', 'good', 'warn', 'plain', 'alarm'];
/** The final states of a sequence keep their colors, whichever of them occur. */
const OUTCOMES = ['done', 'ended', 'cancelled', '', 'failed'];
const CAUSES = {
  retention: 'forgetAfterMs has deleted them',
  bound: 'too many to count',
};

const sumOf = (counts: readonly number[]) => counts.reduce((sum, count) => sum + count, 0);

export function LastHourCard({ hour }: { hour: LastHour | null }) {
  return (
    <Card title="Finished in the last hour">
      {hour ? <Plot {...hour} /> : <Unknown what="counts" />}
    </Card>
  );
}

function Plot({ from, unknown, forgottenSooner, states }: LastHour) {
  const hasOutcomes = states.every(({ state }) => OUTCOMES.includes(state));
  const series = states.map((each, index) => {
    const tone = TONES[hasOutcomes ? OUTCOMES.indexOf(each.state) : index % TONES.length];
    return { ...each, tone };
  });
  const stacked = (minute: number, upTo?: number) =>
    sumOf(series.slice(0, upTo).map(({ counts }) => counts[minute] ?? 0));
  const peak = Math.max(...Array.from({ length: MINUTES }, (_, minute) => stacked(minute)));
  const timeAt = (minute: number) => timeOfDay(from + minute * 60_000).slice(0, 5);
  return (
    <figure class="arrivals hour">
      <svg viewBox={`0 0 ${MINUTES} ${HEIGHT}`} preserveAspectRatio="none" aria-hidden="true">
        {unknown && <rect class="unknown" width={unknown.minutes} height={HEIGHT} />}
        {series.flatMap(({ state, counts, tone }, index) =>
          counts.map(
            (count, minute) =>
              count > 0 && (
                <rect
                  key={`${state} ${timeAt(minute)}`}
                  class={tone}
                  x={minute + 0.1}
                  y={HEIGHT - (HEIGHT * stacked(minute, index + 1)) / peak}
                  width={0.8}
                  height={(HEIGHT * count) / peak}
                >
                  <title>{`${timeAt(minute)}: ${number(count)} ${state}`}</title>
                </rect>
              ),
          ),
        )}
      </svg>
      <figcaption>
        <span>{timeAt(0)}</span>
        <span class="series">
          {series.length === 0 && !unknown && !forgottenSooner && 'None'}
          {series.map(({ state, counts, tone }) => (
            <span key={state} class={tone}>
              {`${number(sumOf(counts))}${unknown || forgottenSooner?.includes(state) ? '+' : ''} ${state}`}
            </span>
          ))}
          {unknown && (
            <span class="unknown">{`Unknown before ${timeAt(unknown.minutes)}: ${CAUSES[unknown.cause]}`}</span>
          )}
          {forgottenSooner && (
            <span class="unknown">{`Not all counted: ${forgottenSooner.join(', ')}, which forgetSoonerMs deletes`}</span>
          )}
          {peak > 0 && `Peak: ${number(peak)} a minute`}
        </span>
        <span>{timeAt(MINUTES)}</span>
      </figcaption>
    </figure>
  );
}
