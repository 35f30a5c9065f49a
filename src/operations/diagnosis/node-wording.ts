/** The title and the remedy of the nodes' reports that are not mistakes in a configuration. */
import { FAILING_ROOMS_ADVICE, OVERLOAD_ADVICE, waitingText } from '../../inspect/diagnosis.ts';
import { flappingAdvice, lossesText } from '../../inspect/flapping.ts';
import { RECENT_MINUTES } from '../../inspect/service-reports.ts';
import type { NodeFinding } from './node-findings.ts';
import { type Audience, someNames, type Wording } from './wording.ts';

/** Null for the reports that `nodeFinding` converts to mistakes. */
export function nodeWording(found: NodeFinding, { nameOf }: Audience): Wording | null {
  switch (found.type) {
    case 'waiting':
      return {
        title: `${nameOf(found.node)} ${waitingText(found.waiting)}`,
        evidence: [],
        remedy:
          'It accepts no work until then. Start more nodes, or check their seeds and secrets.',
      };
    case 'failing_rooms': {
      const { count, room, error } = found.failingRooms;
      return {
        title: `${nameOf(found.node)}: rooms whose delayed transition keeps throwing: ${count}`,
        evidence: [`such as ${room}: ${error}`],
        remedy: `${FAILING_ROOMS_ADVICE}.`,
      };
    }
    case 'overloaded': {
      const { count, latest, agoMs } = found.refusedAsks;
      return {
        title: `${nameOf(found.node)}: asks that an overload has recently refused: ${count}`,
        evidence: [`the latest was one to ${latest}, ${Math.round(agoMs / 1_000)} s ago`],
        remedy: `${OVERLOAD_ADVICE}.`,
      };
    }
    case 'flapping': {
      const { flapping, nodes } = found;
      return {
        title: `${nameOf(flapping.peer)} is flapping: it ${lossesText(flapping)}`,
        evidence: [`reported by ${someNames(nodes.map(nameOf))}`],
        remedy: `${flappingAdvice(flapping)}.`,
      };
    }
    case 'timeouts':
      return {
        title: `${found.kind}: ${found.timeouts} of ${found.calls} recent calls have timed out`,
        evidence: [
          `in the last ${RECENT_MINUTES} min, from ${someNames(found.callers.map(nameOf))}`,
        ],
        remedy:
          'Check the load of its nodes and of its store, whether one key gets most of the events, and whether its machine replies to each ask. Otherwise raise `timeoutMs`.',
      };
    default:
      return null;
  }
}
