/**
 * Acts on many entities or dead letters. The browser counts them in batches, and sends one request
 * for each batch. So the handler keeps no state, and acts only on what the user has confirmed.
 */
import type { ComponentChildren } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { causeLines, fatesText } from '../../../support/fates.ts';
import { counted, plural } from '../../../support/plurals.ts';
import { type Batch, type BatchResult, queuedFirst, sumOfCauses } from '../../protocol/actions.ts';
import type { Place } from '../../protocol/place.ts';
import { get, isRefusal, post } from '../parts/requests.ts';
import { useSession } from '../parts/session.ts';
import { messageOf, number } from '../parts/words.ts';
import { Dialog } from './dialog.tsx';
import { OutputFields } from './fields.tsx';
import { type Followed, useFates } from './use-fates.ts';

/**
 * The most keys that the browser holds for one action. The command line accepts ten times as many.
 */
const MAX_SELECTED = 100_000;
const NOTHING: BatchResult = { done: 0, noEffect: 0, failed: 0, unmatched: 0, causes: [] };

interface Props {
  verb: string;
  nouns: readonly [one: string, several: string];
  /** The filter. */
  place: Place;
  /** The routes that list a batch and that act on one. */
  routes: readonly [list: string, act: string];
  /** True for a retry. Its request is never repeated, because that would call the steps again. */
  resumes?: boolean;
  /** The batches, if they are known without counting. */
  batches?: readonly Batch[] | undefined;
  /** Starts with the last batch: dead letters are listed newest first, and resent oldest first. */
  isReversed?: boolean;
  isDestructive?: boolean;
  /** Says how many of the entities have not finished. */
  warnsOfUnfinished?: boolean;
  /** Asks what to do with kept outputs, if the entities have any. */
  asksAboutOutputs?: boolean;
  /** Shown with the result, if an action that is done can still fail later. */
  afterwards?: string | false;
  options?(fields: (name: string) => string): object;
  children: ComponentChildren;
}

export function BulkDialog(props: Props) {
  const { verb, nouns, place, routes, isReversed = false, isDestructive = false } = props;
  const { resumes = false } = props;
  const isOpen = useRef(true);
  const { batches, total, isCounted, failure } = useBatches(props, isOpen);
  const [result, setResult] = useState<BatchResult>();
  const [isRunning, setRunning] = useState(false);
  /**
   * The remaining batches and the options of the action. They are kept so that, after a failed
   * request, the user continues with the same ones.
   */
  const run = useRef<{ left: Batch[]; options: object }>(null);
  /** How many entities were in requests whose responses are lost. */
  const [doubted, setDoubted] = useState(0);
  /** Set once the user has pressed Stop. The batch that is under way still ends. */
  const isStopped = useRef(false);
  const [isStopping, setStopping] = useState(false);
  const retried = useFates(place, isOpen);
  const maybeRetried = useFates(place, isOpen);
  const { notify } = useSession();

  async function submit(fields: (name: string) => string) {
    const options = run.current?.options ?? props.options?.(fields) ?? {};
    run.current ??= { left: isReversed ? batches.toReversed() : queuedFirst(batches), options };
    const { left } = run.current;
    isStopped.current = false;
    setStopping(false);
    setRunning(true);
    let sum = result ?? NOTHING;
    setResult(sum);
    try {
      for (let batch = left[0]; batch && isOpen.current && !isStopped.current; batch = left[0]) {
        const { after, keys } = batch;
        const body = { ...options, after, keys };
        const part = await post<BatchResult>(routes[1], place, body).catch((error: unknown) => {
          if (!isRefusal(error)) doubt(keys, left);
          throw error;
        });
        if (!resumes) setDoubted(0);
        left.shift();
        sum = sumOf(sum, part);
        setResult(sum);
        retried.follow(part.resumed ?? []);
      }
      // The browser's Back button, for example, closes even a running dialog.
      const rest = resumes ? ' Some may have halted or failed again, so look at the list.' : '';
      if (!isOpen.current) notify(`${verb}: ${tallyOf(sum, total, resumes)}.${rest}`);
    } finally {
      setRunning(false);
    }
    return null;
  }

  function doubt(keys: readonly string[], left: Batch[]) {
    setDoubted((count) => (resumes ? count : 0) + keys.length);
    if (!resumes) return;
    left.shift();
    maybeRetried.follow(keys);
  }

  const all = counted(total, ...nouns);
  const unfinished = batches.reduce((sum, batch) => sum + (batch.unfinished ?? 0), 0);
  const isFinished = run.current?.left.length === 0;
  const stop = () => {
    isStopped.current = true;
    setStopping(true);
  };
  const action = result ? 'Continue' : isCounted ? `${verb} ${all}` : verb;
  return (
    <Dialog
      title={`${verb} ${isCounted ? all : nouns[1]}`}
      action={isFinished || isRunning ? undefined : action}
      isDisabled={!isCounted || total === 0}
      isDestructive={isDestructive}
      closeLabel={isRunning ? 'Stop' : result || verb === 'Cancel' ? 'Close' : 'Cancel'}
      stop={isRunning ? stop : undefined}
      submit={submit}
    >
      {result ? (
        <Progress result={result} total={total} retried={resumes && retried} />
      ) : (
        props.children
      )}
      {isStopping && !isFinished && (
        <p class="callout warn">
          {isRunning
            ? 'Stopping after the current batch …'
            : 'Stopped. What is done is not undone.'}
        </p>
      )}
      {doubted > 0 && resumes && (
        <p
          role="status"
          class="callout warn"
        >{`The response for ${counted(doubted, ...nouns)} is lost, so it is not known whether the retry was made, and it is not sent again. Their state now: ${fatesText(maybeRetried.counts, false)}.`}</p>
      )}
      {doubted > 0 && !resumes && !isRunning && (
        <p class="callout warn">{`For ${counted(doubted, ...nouns)} of the last request, the outcome is not known yet. Continue sends it again for those that still match.`}</p>
      )}
      {props.asksAboutOutputs && !result && batches.some(({ hasOutputs }) => hasOutputs) && (
        <OutputFields isForMany />
      )}
      {props.warnsOfUnfinished && isCounted && !result && total > 0 && (
        <p class={unfinished > 0 ? 'callout alarm' : 'soft'}>
          {unfinished > 0
            ? `${number(unfinished)} of them ${plural(unfinished, 'is', 'are')} unfinished, and will never finish. A parent that waits for such an entity halts, unless it handles the error. The parent of a corrupt record is not notified, and waits until you resolve the invocation on its page.`
            : 'All of them have finished.'}
        </p>
      )}
      {batches.some(({ isPartial }) => isPartial) && (
        <p class="callout">More entities may be blocked, because the search was not complete.</p>
      )}
      {isFinished && props.afterwards && <p class="soft">{props.afterwards}</p>}
      <p role="status" class={failure ? 'callout alarm' : 'soft'}>
        {failure ?? (isCounted ? total === 0 && 'Nothing matches.' : `Counting: ${all} so far …`)}
      </p>
    </Dialog>
  );
}

function useBatches({ place, routes, batches: given }: Props, isOpen: { current: boolean }) {
  const [batches, setBatches] = useState(given ?? []);
  const [failure, setFailure] = useState<string>();
  // biome-ignore lint/correctness/useExhaustiveDependencies: a dialog counts once
  useEffect(() => {
    const count = async () => {
      const found: Batch[] = [];
      for (let after: string | undefined; isOpen.current;) {
        const batch = await get<Batch>(routes[0], { ...place, after });
        found.push(batch);
        if (totalOf(found) > MAX_SELECTED) {
          throw new Error(`More than ${number(MAX_SELECTED)} match. Narrow the filter.`);
        }
        setBatches([...found]);
        if (batch.next === null) return;
        after = batch.next;
      }
    };
    if (!given) count().catch((error) => setFailure(messageOf(error)));
    return () => {
      isOpen.current = false;
    };
  }, []);
  return {
    batches: batches.filter(({ keys }) => keys.length > 0),
    total: totalOf(batches),
    isCounted: batches.at(-1)?.next === null,
    failure,
  };
}

const totalOf = (batches: readonly Batch[]) =>
  batches.reduce((sum, { keys }) => sum + keys.length, 0);

function sumOf(a: BatchResult, b: BatchResult): BatchResult {
  return {
    done: a.done + b.done,
    noEffect: a.noEffect + b.noEffect,
    failed: a.failed + b.failed,
    unmatched: a.unmatched + b.unmatched,
    superseded: (a.superseded ?? 0) + (b.superseded ?? 0),
    continuing: (a.continuing ?? 0) + (b.continuing ?? 0),
    unchecked: (a.unchecked ?? 0) + (b.unchecked ?? 0),
    causes: sumOfCauses(a.causes, b.causes),
  };
}

function tallyOf(
  { done, noEffect, failed, unmatched }: BatchResult,
  total: number,
  resumes: boolean,
) {
  // If a node fails after a retry, the next node finds nothing to retry, although the entity changed.
  const idle = resumes ? 'had nothing left to retry' : 'unchanged';
  const others = Object.entries({ [idle]: noEffect, failed, 'no longer matched': unmatched })
    .filter(([, count]) => count > 0)
    .map(([what, count]) => `, ${number(count)} ${what}`);
  return `${number(done)} of ${number(total)} ${resumes ? 'retried' : 'done'}${others.join('')}`;
}

interface ProgressProps {
  result: BatchResult;
  total: number;
  retried: Followed | false;
}

function Progress({ result, total, retried }: ProgressProps) {
  const { counts: fates = {}, halts = [] }: Partial<Followed> = retried || {};
  const { done, noEffect, failed, unmatched, causes, continuing = 0, unchecked = 0 } = result;
  const { superseded = 0 } = result;
  const tone = fates.haltedAgain || fates.failedAgain ? 'alarm' : '';
  return (
    <>
      <progress aria-label="Progress" max={total} value={done + noEffect + failed + unmatched} />
      <p role="status">{tallyOf(result, total, retried !== false)}</p>
      {fatesText(fates) !== '' && (
        <p role="status" class={`callout fates ${tone}`}>
          {fatesText(fates)}
        </p>
      )}
      {superseded > 0 && (
        <p class="soft">
          {number(superseded)} skipped as superseded: the debounced key is repaired, has had a newer
          input, or is deleted.
        </p>
      )}
      {continuing > 0 && (
        <p class="callout warn">
          {counted(continuing, 'job continues', 'jobs continue')}, because a step that has begun
          keeps its retries. To end such a job, choose <b>Cancel all</b> and then{' '}
          <b>Abort the step</b>. An <code>atMostOnce</code> attempt is never aborted.
        </p>
      )}
      {unchecked > 0 && (
        <p class="callout warn">
          {counted(unchecked, 'entity', 'entities')} could not be read after the event, and may
          continue. Look at those that are still active.
        </p>
      )}
      {causeLines(halts, causes).map((line) => (
        <p key={line} class="callout alarm">
          {line}
        </p>
      ))}
    </>
  );
}
