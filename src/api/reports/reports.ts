/**
 * Reports to the user of a Cluster object: observables, callbacks, log and warnings.
 *
 * The user is notified of nodes always in the same order: first the queries give the new answer,
 * then the observables of state emit, then `nodeUp$` or `nodeDown$`, then the callbacks run.
 *
 * nodeUp and nodeDown wait until `start` has resolved. Each announcement ends before the next
 * begins, so all observers see the same order, even when a callback causes the next change.
 */

import type { AnyActorRef } from 'xstate';
import { fieldsOf } from '../../fields.ts';
import type { DeadLetter } from '../../inspect/dead-letter.ts';
import type { ClusterEvent } from '../../inspect/events.ts';
import type { NodeId } from '../../membership/node-id.ts';
import type { ClusterStatus, NodeDownReason, NodeInfo } from '../../membership/node-info.ts';
import type { Warning } from '../../node/charts/node-config.ts';
import type { CoreOwner } from '../../node/core.ts';
import type { Logger } from '../../ports.ts';
import { ErrorRedactor, errorLine } from '../../redaction/error-redactor.ts';
import { isSecretName } from '../../redaction/redaction.ts';
import { oncePerTurn } from '../../support/planned.ts';
import { singleLine } from '../../support/single-line.ts';
import { runContained } from '../../system/no-context.ts';
import type { ClusterPorts } from '../config/cluster-ports.ts';
import type { ResolvedConfig } from '../config/config.ts';
import { Callbacks } from './callbacks.ts';
import { DefaultLog } from './default-log.ts';
import { Flaps } from './flaps.ts';
import { InspectorBridge } from './inspector.ts';
import { Alarms, logEvent } from './log.ts';
import { News } from './news.ts';
import { type NodeLists, Streams } from './streams.ts';
import { Troubles } from './troubles.ts';

type ReportPorts = Pick<ClusterPorts, 'clock' | 'random' | 'warn' | 'print'> &
  Partial<Pick<ClusterPorts, 'actors' | 'isGuest'>>;
type ReportConfig = Pick<
  ResolvedConfig,
  'inspect' | 'logger' | 'limits' | 'nodeName' | 'secretNames' | 'store'
>;

export class Reports implements CoreOwner {
  readonly onUp = new Callbacks<[NodeInfo]>(this.failureOf('onNodeUp'));
  readonly onDown = new Callbacks<[NodeId, NodeDownReason]>(this.failureOf('onNodeDown'));
  readonly onStatus = new Callbacks<[ClusterStatus]>(this.failureOf('onStatusChange'));

  readonly streams: Streams;
  /** Makes the session ids that inspectors see unique across processes. */
  readonly sessionPrefix: string;
  readonly inspector: InspectorBridge;
  readonly troubles: Troubles;
  readonly flaps: Flaps;
  readonly news: News;
  /** Schedules one `refresh` at the end of the tick, however often it is called. */
  readonly changed: () => void;
  /** Like `changed`, for `nodes$` alone. The other lists ignore the figures of heartbeats. */
  readonly vitalsChanged: () => void;
  readonly #ports: ReportPorts;
  readonly #lists: NodeLists;
  #alarms: Alarms;
  #isSecret = isSecretName;
  #logger: Logger | undefined;
  /** The default log. Null if the option `logger` is set, and in a simulation. */
  #defaultLog: DefaultLog | null = null;
  /** The queued announcements (nodeUp, nodeDown and results of `connect`), in order. */
  #queue: (() => void)[] = [];
  /**
   * The queued nodeUp announcement of each node, while `start` waits for `waitForNodes`, which has
   * no timeout.
   */
  readonly #heldUps = new Map<NodeId, () => void>();
  #isHeld = false;
  #isAnnouncing = false;
  #isMuted = true;

  constructor(ports: ReportPorts, lists: NodeLists) {
    this.#ports = ports;
    this.#lists = lists;
    this.streams = new Streams(() => (this.#isMuted ? undefined : lists()));
    let hasOtherChanges = false;
    this.vitalsChanged = oncePerTurn(ports.clock, () => {
      const refreshesAll = hasOtherChanges;
      hasOtherChanges = false;
      if (refreshesAll) this.refresh();
      else if (!this.#isMuted) this.streams.nodesChanged.notify();
    });
    this.changed = () => {
      hasOtherChanges = true;
      this.vitalsChanged();
    };
    this.troubles = new Troubles(ports.clock);
    this.flaps = new Flaps(ports.clock);
    this.#alarms = new Alarms(ports.warn);
    this.news = new News(ports.clock);
    this.sessionPrefix = `${Buffer.from(ports.random.bytes(4)).toString('hex')}/`;
    this.inspector = new InspectorBridge(this.sessionPrefix, this.failureOf('inspect'));
  }

  /** Begins a run of the node: announcements wait until `release`. The inspector sees `chart`. */
  begin(chart: AnyActorRef, config: ReportConfig): void {
    const { logger, inspect, limits, nodeName, secretNames, store } = config;
    const { clock, print } = this.#ports;
    const isSecret = (name: string) => isSecretName(name) || secretNames.includes(name);
    const hasStore = store !== null;
    this.#isSecret = isSecret;
    this.#logger = logger || undefined;
    this.#defaultLog =
      logger === undefined && print
        ? new DefaultLog({ clock, print, isSecret, hasStore, intervalMs: limits.reportIntervalMs })
        : null;
    // A node that fails to bind its port never gets an id.
    this.inspector.attach(chart, inspect, () => this.#lists()?.self.id ?? nodeName);
    this.#alarms = new Alarms(this.#ports.warn, hasStore);
    this.troubles.clear();
    this.flaps.clear();
    this.#isMuted = false;
    this.#isHeld = true;
    this.#heldUps.clear();
    this.#queue = [];
  }

  /** Delivers the announcements that were held during `start`, and all later ones. */
  release(): void {
    this.#isHeld = false;
    this.#heldUps.clear();
    this.#drain();
  }

  /** The run of the node is over: waiting and later announcements are dropped. */
  mute(): void {
    this.#defaultLog?.stop();
    this.#isMuted = true;
    this.#isHeld = false;
    this.#queue = [];
    this.streams.connectedChanged.notify();
    this.streams.nodesChanged.notify();
  }

  status(status: ClusterStatus): void {
    runContained(() => {
      this.streams.status.next(status);
      this.onStatus.call(status);
    });
  }

  up(info: NodeInfo): void {
    if (this.#isMuted) return;
    this.refresh();
    const announce = () => {
      this.streams.nodeUp.next(info);
      this.onUp.call(info);
    };
    const mayBeBrief = this.#ports.actors?.isGathering || (this.#ports.isGuest && this.#isHeld);
    if (mayBeBrief) this.#heldUps.set(info.id, announce);
    this.announce(announce);
  }

  down(nodeId: NodeId, reason: NodeDownReason): void {
    if (this.#isMuted) return;
    this.refresh();
    // Omit a node that joined and left while `start` was waiting for `waitForNodes`, or a node in a
    // crash loop would fill the queue. Likewise omit the surplus seeds of a guest that starts.
    const up = this.#heldUps.get(nodeId);
    if (this.#heldUps.delete(nodeId)) {
      this.#queue = this.#queue.filter((announce) => announce !== up);
      return;
    }
    this.announce(() => {
      this.streams.nodeDown.next({ nodeId, reason });
      this.onDown.call(nodeId, reason);
    });
  }

  /** `handled` is the data whose secrets the event's error may quote, such as a message. */
  event(event: ClusterEvent, handled?: unknown): void {
    runContained(() => this.#report(event, handled));
  }

  #report(event: ClusterEvent, handled: unknown): void {
    const redactor = new ErrorRedactor(fieldsOf(event).error, this.#isSecret, handled);
    const flapping = this.flaps.note(event);
    logEvent(this.#logger, event, redactor, flapping);
    this.#defaultLog?.event(event, redactor);
    if (flapping) this.#defaultLog?.flapping(flapping);
    this.#alarms.check(event);
    this.troubles.note(event);
    if (event.type === 'entity.troubled')
      this.#ports.actors?.inventory?.entityTroubled(event.entity, event.error);
    this.news.add(event, redactor);
    this.streams.events.next(event);
  }

  deadLetter(letter: DeadLetter): void {
    this.#defaultLog?.deadLetter(letter);
  }

  /** Reports each warning as an event, and as a warning of the process. */
  warn(warnings: readonly Warning[]): void {
    for (const { code, message } of warnings) {
      this.event({ type: 'warning', code, message });
      this.#warnProcess(message, code);
    }
  }

  /** Returns a function that reports an error or rejection of the named application callback. */
  failureOf(observer: string, problem = `${observer} callback threw`): (error: unknown) => void {
    return (error) => {
      this.event({ type: 'observer.failed', observer, error });
      this.#warnProcess(
        `${problem}: ${errorLine(error, this.#isSecret)}`,
        'CHARTMESH_OBSERVER_FAILED',
      );
    };
  }

  /** Escapes control characters as the log does, since a message may quote a user's key. */
  #warnProcess(message: string, code: string): void {
    this.#ports.warn(message.split('\n').map(singleLine).join('\n'), code);
  }

  /** Makes `nodes$` and `connectedNodes$` emit, if their lists have changed. */
  refresh(): void {
    if (this.#isMuted) return;
    this.streams.nodesChanged.notify();
    this.streams.connectedChanged.notify();
  }

  /** Runs `announce` after the announcements of all earlier changes. */
  announce(announce: () => void): void {
    this.#queue.push(announce);
    this.#drain();
  }

  #drain(): void {
    if (this.#isAnnouncing) return;
    this.#isAnnouncing = true;
    while (!this.#isHeld) {
      const announce = this.#queue.shift();
      if (!announce) break;
      runContained(announce);
    }
    this.#isAnnouncing = false;
  }
}
