/**
 * Sends the progress reports of an entity's running steps to a node whose long poll waits for the
 * entity's next state. The reports travel as interim messages (notices) of that poll, and the last
 * notice precedes its reply. So the node switches to a new state and to its reports together, and
 * streamed text never reverts to an older, stored report in between.
 */
import { patchOf } from '../../codec/patch.ts';
import type { Clock, Timer } from '../../ports.ts';
import type { Outcome } from '../entity/requests/outcome.ts';
import type { ShownState } from '../entity/storage/shown-state.ts';
import type { OpenWork } from '../executor/shown-work.ts';
import {
  decodedReport,
  type EncodedReport,
  type LiveReport,
  type LiveReports,
  withLiveReports,
} from '../machine/live-reports.ts';
import type { Response } from '../routing/entity-mesh.ts';
import type { ReportNotice } from '../routing/received-reports.ts';

/**
 * The reports of this interval are sent in one notice. Streamed text that is updated this often
 * looks smooth.
 */
const INTERVAL_MS = 50;
/**
 * Reports above 50 kB are sent less often, so that at most 1 MB a second is processed. For each
 * notice, the reports are decoded, passed through the rules of each web page, and at worst sent in
 * full.
 */
const BYTES_PER_MS = 1_000;

type Next = ShownState | Outcome;

export class ReportSenders {
  readonly #clock: Clock;
  readonly #reports: LiveReports;
  /** The active senders, keyed by calling process and entity. */
  readonly #senders = new Map<string, ReportSender>();

  constructor(clock: Clock, reports: LiveReports) {
    this.#clock = clock;
    this.#reports = reports;
  }

  /**
   * Runs a long poll, and sends the reports of the steps with these `names` meanwhile. `poll` calls
   * `waiting` once it has found that the caller has the present state.
   */
  async during(
    entity: string,
    { tag, reportsOf: names }: { tag: number | null; reportsOf?: readonly string[] | undefined },
    response: Response,
    poll: (waiting?: () => void) => Promise<Next>,
  ): Promise<Next> {
    if (!names?.length) return poll();
    const id = `${response.association.uid} ${entity}`;
    // Stop the previous sender. A caller may abandon a poll without notifying this node, as at each
    // reload of a page.
    this.#senders.get(id)?.stop();
    const sender = new ReportSender(this.#clock, response, (listener) =>
      this.#reports.listen(entity, (report) => names.includes(report.name) && listener(report)),
    );
    this.#senders.set(id, sender);
    try {
      const next = await poll(() => sender.start(tag));
      if (next.type === 'state' && next.tag !== tag) sender.finish(next.tag);
      return next;
    } finally {
      sender.stop();
      if (this.#senders.get(id) === sender) this.#senders.delete(id);
    }
  }

  /**
   * Adds the newest unstored reports to the state in the reply to a page's event. The page's stream
   * may already have shown them, and the reply must not revert to older ones.
   */
  withReports(entity: string, shown: ShownState): ShownState {
    const state = shown.state as OpenWork | undefined;
    if (!state?.steps) return shown;
    const reports = this.#reports.of(entity).map(decodedReport);
    return { ...shown, state: { ...state, steps: withLiveReports(state.steps, reports) } };
  }
}

class ReportSender {
  readonly #clock: Clock;
  readonly #response: Response;
  readonly #unlisten: () => void;
  /**
   * The newest report of each step. The report of an attempt that ends stays for the rest of the
   * poll, since the caller's state still shows that step.
   */
  readonly #newest = new Map<string, EncodedReport>();
  readonly #decoded = new WeakMap<EncodedReport, LiveReport>();
  /** The reports that were sent last, against which the next patch is computed. */
  #sent: readonly LiveReport[] | undefined;
  #count = 0;
  /**
   * The id of the write whose state the caller has. Undefined until a read of the store has
   * confirmed that this state is current.
   */
  #tag: number | null | undefined;
  #timer: Timer = null;
  #isStopped = false;

  constructor(
    clock: Clock,
    response: Response,
    listen: (listener: (report: EncodedReport) => void) => () => void,
  ) {
    this.#clock = clock;
    this.#response = response;
    this.#unlisten = listen((report) => {
      this.#newest.set(report.id, report);
      this.#plan();
    });
  }

  /**
   * Starts sending. The first list is sent even if it is empty, so that the caller drops the
   * reports of abandoned attempts.
   */
  start(tag: number | null): void {
    this.#tag = tag;
    this.#send(tag);
  }

  /**
   * Sends the reports once more, labelled with the tag of the new state that the poll's reply will
   * contain.
   */
  finish(tag: number | null): void {
    if (this.#newest.size > 0) this.#send(tag);
  }

  stop(): void {
    this.#isStopped = true;
    this.#unlisten();
    this.#clock.clearTimeout(this.#timer);
    this.#newest.clear();
    this.#sent = undefined;
  }

  #plan(): void {
    const tag = this.#tag;
    if (this.#timer !== null || tag === undefined) return;
    let bytes = 0;
    for (const report of this.#newest.values()) bytes += report.bytes;
    const send = () => {
      this.#timer = null;
      this.#send(tag);
    };
    this.#timer = this.#clock.setTimeout(send, Math.max(INTERVAL_MS, bytes / BYTES_PER_MS));
  }

  #send(tag: number | null): void {
    if (this.#isStopped) return;
    if (this.#response.isCongested) return this.#plan();
    const reports = [...this.#newest.values()].map((report) => this.#decode(report));
    const patch = patchOf(this.#sent, reports);
    if (patch === undefined && tag === this.#tag) return;
    // A notice above the limits of a message is skipped, and the next patch starts from the last
    // one that was sent. If such a report is stored, the reply to the poll carries it.
    if (!this.#response.offer([tag, this.#count, patch ?? {}] satisfies ReportNotice)) return;
    this.#sent = reports;
    this.#count += 1;
  }

  #decode(encoded: EncodedReport): LiveReport {
    const report = this.#decoded.get(encoded) ?? decodedReport(encoded);
    this.#decoded.set(encoded, report);
    return report;
  }
}
