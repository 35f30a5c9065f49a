import { expect, test } from 'vitest';
import { nextAction } from '../../../src/durable/entity/next-action.ts';

const MACHINE = {
  isInvalid: false,
  isRestarting: false,
  hasUnstoredWork: false,
  hasActed: true,
  hasRecoveredActions: false,
  hasDueDelays: false,
  needsRefill: false,
};
const EVENT = {
  command: null,
  needsRead: false,
  needsInbox: false,
  replaces: false,
  needsOwnWrite: false,
  hasWaited: false,
} as const;
const FORGET = { awaits: 'actions' };
const RETRY = { awaits: 'write' };
/** A loaded, healthy entity with an event at the head of its queue. */
const FACTS = {
  isLeaving: false,
  isHalted: false,
  record: 'present',
  startsByItself: false,
  hasRunDelays: true,
  isIsolated: false,
  hasUrgentCommand: false,
  machine: MACHINE,
  first: EVENT,
} as const;

const machine = (changes: object) => ({ machine: { ...MACHINE, ...changes } });
const first = (changes: object) => ({ first: { ...EVENT, ...changes } });
const unstored = (changes = {}) => machine({ hasUnstoredWork: true, ...changes });

test.each<[string, object, string]>([
  ['events share a write', {}, 'runBatch'],
  ['events share it with own work', unstored(), 'runBatch'],
  ['an empty queue leaves the own work', { first: null }, 'storeOwnWork'],
  ['leaving precedes all else', { isLeaving: true, isHalted: true, machine: null }, 'leave'],
  ['a halted entity is not forgotten by time', { isHalted: true, record: 'expired' }, 'reload'],
  ['an expired entity is not restored', { record: 'expired', machine: null }, 'expire'],
  ['a stored entity is restored', { machine: null, startsByItself: true }, 'restore'],
  ['a singleton starts', { record: 'missing', machine: null, startsByItself: true }, 'start'],
  ['another entity starts with its event', { record: 'missing', machine: null }, 'runBatch'],
  [
    'an invalid machine halts before a read',
    { ...machine({ isInvalid: true }), ...first({ needsRead: true }) },
    'halt',
  ],
  [
    'the inbox is read before delays run, since its rows may be older',
    { hasRunDelays: false, ...first({ needsRead: true }) },
    'read',
  ],
  [
    'an intervention precedes the inbox and the delays',
    { hasUrgentCommand: true, hasRunDelays: false, ...first({ needsRead: true }) },
    'runUrgentCommand',
  ],
  [
    'a committed creation precedes a call',
    { record: 'missing', machine: null, ...first({ needsInbox: true }) },
    'readInbox',
  ],
  ['a replacement has its own write', first({ replaces: true }), 'runOne'],
  [
    'a replacement waits for all work',
    { ...unstored(), ...first({ replaces: true, hasWaited: true }) },
    'flush',
  ],
  ['due delays run before the first entry', { hasRunDelays: false }, 'runDelays'],
  ['further due delays get the next write', machine({ hasDueDelays: true }), 'storeOwnWork'],
  ['a refill precedes due delays', machine({ needsRefill: true, hasDueDelays: true }), 'refill'],
  ['a restart precedes due delays', machine({ isRestarting: true, hasDueDelays: true }), 'restart'],
  ['a suspect event runs alone', first({ needsOwnWrite: true }), 'runOne'],
  ['an isolated entity runs each event alone', { isIsolated: true, ...unstored() }, 'runOne'],
  [
    'own work is stored before a suspect',
    { ...unstored(), ...first({ needsOwnWrite: true }) },
    'flush',
  ],
  [
    'a suspect waits for one write only',
    { ...unstored({ hasActed: false }), ...first({ needsOwnWrite: true, hasWaited: true }) },
    'runOne',
  ],
  ['a forget without own work runs at once', first({ command: FORGET }), 'runCommand'],
  ['own work is stored before a forget', { ...unstored(), ...first({ command: FORGET }) }, 'flush'],
  [
    'a forget waits for one write only',
    { ...unstored(), ...first({ command: FORGET, hasWaited: true }) },
    'runCommand',
  ],
  [
    'a forget waits again while stored actions have not run',
    { ...unstored({ hasRecoveredActions: true }), ...first({ command: FORGET, hasWaited: true }) },
    'flush',
  ],
  [
    'a retry is answered once its work has started',
    { ...unstored(), ...first({ command: RETRY, hasWaited: true }) },
    'runCommand',
  ],
  [
    'a retry waits again after a failed write',
    { ...unstored({ hasActed: false }), ...first({ command: RETRY, hasWaited: true }) },
    'flush',
  ],
])('`nextAction` chooses what an entity does next: %s', (_, changes, action) => {
  expect(nextAction({ ...FACTS, ...changes })).toBe(action);
});
