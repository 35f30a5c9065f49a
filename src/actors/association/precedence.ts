/**
 * Which messages may overtake those that wait in the work line. A move of rooms or of a singleton
 * takes several round trips. Behind the backlog of an overloaded node they would outlast the stop,
 * and the states would be lost.
 *
 * The protocols of moves allow that, because they already get these messages in any order relative
 * to requests: from other nodes, and on a guest through its home node.
 */
import type { Precedence } from './actor-table.ts';
import type { SystemAsks, SystemSends } from './system-messages.ts';

const OF_SYSTEM = new Map<unknown, Precedence>(
  Object.entries({
    station: 'ahead',
    'station.piece': 'ahead',
    'station.all': 'ahead',
    'station.joining': 'ahead',
    'station.others': 'ahead',
    // The earlier messages of an endpoint still need it.
    'station.gone': 'behind',
    'station.only': 'behind',
    // The next node of a singleton waits until its name is free.
    entries: 'ahead',
    'entries.anew': 'ahead',
    'entries.end': 'ahead',
    'entries.all': 'ahead',
    // A guest gets the names and endpoints of all nodes in these.
    about: 'ahead',
    nodes: 'behind',
    'singleton.vote': 'ahead',
    'rooms.chart': 'ahead',
    'node.new': 'ahead',
  } satisfies { [Name in keyof (SystemAsks & SystemSends)]?: Precedence }),
);

/** The precedence of a message to the system actor, and of its reply. */
export function systemPrecedence(message: unknown): Precedence {
  return Array.isArray(message) ? OF_SYSTEM.get(message[0]) : undefined;
}
