/**
 * Sends the live reports of an entity to a node whose long poll waits for the entity's next state.
 * The reports travel as notices of that poll, and the last notice precedes its reply. So the node
 * changes to a new state and to its reports at once, and text does not go back in between.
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

/** A notice collects the reports of this time. Text that is updated this often looks fluent. */
const INTERVAL_MS = 50;
/**
 * Reports above 50 kB get a longer interval. Each notice decodes them, runs the rules of each page
 * on them, and holds them whole at worst. This bounds that work to 1 MB a second.
 */
const BYTES_PER_MS = 1_000;

type Next = ShownState | Outcome;

export class ReportSenders {
  readonly #clock: Clock;
  readonly #reports: LiveReports;
  /** By calling process and entity. */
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
    // A caller abandons a poll without telling the owner, as at each reload of a page.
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

  /** The state for the reply to a page's event, whose stream may have shown live reports. */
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
   * By step. The report of an attempt that ends stays for the rest of the poll, since the caller's
   * state still has that step.
   */
  readonly #newest = new Map<string, EncodedReport>();
  readonly #decoded = new WeakMap<EncodedReport, LiveReport>();
  /** The list that the caller has. */
  #sent: readonly LiveReport[] | undefined;
  #count = 0;
  /** The tag of the caller's state. Undefined until the store has confirmed it. */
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

  /** Sends even an empty list, which removes the reports of abandoned attempts. */
  start(tag: number | null): void {
    this.#tag = tag;
    this.#send(tag);
  }

  /** Assigns the reports to the state that the reply will bring. */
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
    // one that was sent. If such a report is stored, the reply to the poll fails as `too_large`.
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
