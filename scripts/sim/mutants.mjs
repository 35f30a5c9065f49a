// Known mistakes. Each removes or reverses one rule of the program. The text of `find` must be in
// its file exactly once, so that a changed source fails the command instead of passing.
import { edit } from './bundle.mjs';
import { ENTITY_MUTANTS } from './entity-mutants.mjs';

/**
 * @typedef {object} Mutant
 * @property {string} name
 * @property {readonly import('./bundle.mjs').Edit[]} edits
 * @property {boolean} [entities] Only seeds whose nodes serve entities can find the mistake.
 *
 * @type {readonly Mutant[]}
 */
export const MUTANTS = [
  ...ENTITY_MUTANTS,
  {
    name: 'crossing dials: nobody gives way',
    edits: [
      edit(
        'src/node/handshake/arbiter.ts',
        "return !contest.committed.some(({ role }) => role === 'accept' || this.#self < peer);",
        'return true;',
      ),
    ],
  },
  {
    name: 'records: their number is not signed',
    edits: [
      edit(
        'src/wire/framing/record.ts',
        'writeSequence(roomy, this.#sealed)',
        'writeSequence(roomy, 0)',
      ),
      edit(
        'src/wire/framing/record.ts',
        'writeSequence(this.#prefix, this.#opened)',
        'writeSequence(this.#prefix, 0)',
      ),
    ],
  },
  {
    name: 'records: the tag is not compared',
    edits: [
      edit('src/wire/framing/record.ts', '!this.#chain.macKey.verifies(parts, begun)', 'false'),
    ],
  },
  {
    name: 'D3: no pause is ever noticed',
    edits: [
      edit(
        'src/membership/liveness.ts',
        'return lagMs > Math.max(100, intervalMs / 4);',
        'return false;',
      ),
    ],
  },
  {
    name: 'D2: a node beats once in five intervals',
    edits: [
      edit(
        'src/node/heartbeat-loop.ts',
        'this.#beatAt += this.#intervalMs * Math.ceil(',
        'this.#beatAt += 5 * this.#intervalMs * Math.ceil(',
      ),
    ],
  },
  {
    name: 'D3: the verdict is spoken in the turn of the timer',
    edits: [
      edit(
        'src/node/heartbeat-loop.ts',
        'else this.#clock.afterPoll(() => this.#look(spokenAt));\n  }\n\n  #beat',
        'else this.#look(spokenAt);\n  }\n\n  #beat',
      ),
    ],
  },
  {
    name: 'I5: nodeDown comes at half as much again as T',
    edits: [
      edit(
        'src/membership/liveness.ts',
        "if (silenceMs >= overMs || isGivenUp) return 'over';",
        "if (silenceMs >= 1.5 * overMs) return 'over';",
      ),
    ],
  },
  {
    name: 'D3: no health score',
    edits: [
      edit(
        'src/node/heartbeat-loop.ts',
        'liveness.judge(now, this.#health.score)',
        'liveness.judge(now, 0)',
      ),
    ],
  },
  {
    name: 'D3: the health score never falls',
    edits: [
      edit(
        'src/membership/health.ts',
        'score: isTroubled ? score : Math.max(0, score - 1)',
        'score',
      ),
    ],
  },
  {
    name: 'D4: nobody else is asked about a silent node',
    edits: [
      edit(
        'src/node/peer-events.ts',
        'const witnesses = corroboration.conclude(id, uid);',
        'const witnesses = corroboration.conclude(id, uid).slice(0, 0);',
      ),
    ],
  },
  {
    name: 'D4: a witness counts without having heard anything',
    edits: [
      edit(
        'src/node/view/corroboration.ts',
        'if (this.parts.clock.now() - ageMs < inquiry.askedAt) return;',
        '',
      ),
    ],
  },
  {
    name: 'D5: a death is recorded, but not told to who is accused',
    edits: [
      edit('src/node/view/members.ts', "session.send({ type: 'accused', uid, incarnation });", ''),
    ],
  },
  {
    name: 'D5: a wrong death is not outlived',
    edits: [
      edit(
        'src/node/view/members.ts',
        'this.outlive(incarnation);\n    this.#owner.refuted();',
        'this.#owner.refuted();',
      ),
    ],
  },
  {
    name: 'D5: a refusal as stale does not raise the incarnation',
    edits: [
      edit(
        'src/node/handshake/dialer.ts',
        'if (status === STATUS.stale) members.outlive(accepted.knownIncarnation);',
        '',
      ),
    ],
  },
  {
    name: 'D6: a life that does not answer is held on to while the next one is let in',
    edits: [
      edit(
        'src/node/handshake/admission.ts',
        'if (!isAlive && isHeld && asked.peerUid !== peer.uid)',
        'if (!isAlive && isHeld && !asked.peerUid)',
      ),
    ],
  },
  {
    name: 'D6: another life of a name is taken for the same one',
    edits: [
      edit(
        'src/node/handshake/session-lifecycle.ts',
        'if (former && former.peerUid !== peerUid)',
        'if (former && !former.peerUid)',
      ),
    ],
  },
  {
    name: 'D6: a life is never challenged',
    edits: [
      edit(
        'src/membership/admission.ts',
        "return { kind: 'challenge', ifAlive: 'nameConflict' };",
        "return refuse('nameConflict');",
      ),
    ],
  },
  {
    name: 'D6: whoever has the name keeps it, dead or alive',
    edits: [edit('src/node/handshake/admission.ts', 'roundTripMs !== null ||', 'true ||')],
  },
  {
    name: 'D7: tombstones are not kept',
    edits: [
      edit(
        'src/membership/view.ts',
        "return state === 'left' ? retention.leftRetentionMs : retention.downRetentionMs;",
        'return 0;',
      ),
    ],
  },
  {
    name: 'D7: tombstones are never reaped',
    edits: [
      edit(
        'src/membership/view.ts',
        'now - entry.since > retentionMs(entry.state, retention) &&',
        'now - entry.since > retentionMs(entry.state, retention) && retention === null &&',
      ),
    ],
  },
  {
    name: 'D7: tombstones of the unknown are kept',
    edits: [
      edit(
        'src/node/view/members.ts',
        "if (entry.state !== 'alive' && !this.view.get(entry.id)) return;",
        '',
      ),
    ],
  },
  {
    name: 'D7: tombstones are told for all their life',
    edits: [
      edit(
        'src/membership/gossip.ts',
        'now - entry.since <= retentionMs(entry.state, retention) / 2;',
        'now - entry.since <= retentionMs(entry.state, retention);',
      ),
    ],
  },
  {
    name: 'D7: hearsay is never doubted',
    edits: [edit('src/node/view/gossip-exchange.ts', 'this.#doubtUnmet();\n', '')],
  },
  {
    name: 'D7: the chart of a forgotten node lives on',
    edits: [edit('src/node/core.ts', 'peers.forget(id);', '')],
  },
  {
    name: 'D8: a link that takes nothing is kept',
    edits: [
      edit(
        'src/node/heartbeat-loop.ts',
        'session.stalledMs(now) >= config.silenceLimitMs',
        'false',
      ),
    ],
  },
  {
    name: 'D8: the queue of a link has no limit',
    edits: [
      edit(
        'src/node/session/session.ts',
        'controlBytes > this.#limits.maxControlQueueBytes',
        'false',
      ),
    ],
  },
  {
    name: 'D9: heartbeats do not say what was heard',
    edits: [
      edit(
        'src/node/view/gossip-exchange.ts',
        'receivedAgeMs: session.liveness.silenceMs(clock.now()),',
        'receivedAgeMs: 0,',
      ),
    ],
  },
  {
    name: 'D10: failures are never forgotten',
    edits: [
      edit('src/machines/peer.ts', "healthy: { actions: 'forgetFailures' },", 'healthy: {},'),
    ],
  },
  {
    name: 'D10: the backoff has no maximum',
    edits: [
      edit(
        'src/node/charts/lifecycle.ts',
        'Math.min(maxMs, baseMs * 2 ** attempt)',
        'baseMs * 2 ** Math.min(attempt, 31) + 0 * maxMs',
      ),
    ],
  },
  {
    name: 'D10: no backoff at all',
    edits: [
      edit('src/node/charts/lifecycle.ts', 'Math.min(maxMs, baseMs * 2 ** attempt)', '0 * maxMs'),
    ],
  },
  {
    name: 'D10: any number of dials at once',
    edits: [
      edit('src/node/dialling/dial-slots.ts', 'while (this.#taken < this.#max()) {', 'for (;;) {'),
    ],
  },
  {
    name: 'D10: a name is resolved once for all',
    edits: [
      edit(
        'src/node/dialling/dialling.ts',
        'const { admission, config, resolver } = parts;',
        `const { admission, clock, config, resolver: real } = parts;
        const known = new Map();
        const resolve = (host, done) => {
          const before = known.get(host);
          if (before) {
            const timer = clock.setTimeout(() => done(before), 0);
            return () => clock.clearTimeout(timer);
          }
          return real.resolve(host, (found) => {
            if (found.ok) known.set(host, found);
            done(found);
          });
        };
        const resolver = { resolve };`,
      ),
    ],
  },
  {
    name: 'D11: a session counts before it is confirmed',
    edits: [
      edit(
        'src/node/handshake/acceptor.ts',
        'this.#session = session;',
        `this.#session = session;
      this.#host.parts.sessionLifecycle.publish(session, peer.incarnation);`,
      ),
    ],
  },
  {
    name: 'D12: a goodbye is taken for a crash',
    edits: [
      edit(
        'src/node/inbox.ts',
        "return sessionLifecycle.lose(session, 'left', { type: 'leave' });",
        "return sessionLifecycle.cut(session, 'closed');",
      ),
    ],
  },
  {
    name: 'D12: who has left is dialled again',
    edits: [
      edit('src/machines/peer.ts', "down('disconnected.left'", "down('disconnected.waiting'"),
    ],
  },
  {
    name: 'D13: who comes and goes is announced each time',
    edits: [
      edit(
        'src/node/damper.ts',
        'if (at.length <= MAX_TRANSITIONS) return { at, holdMs: 0 };',
        'return { at, holdMs: 0 };',
      ),
    ],
  },
  {
    name: 'D14: digests that differ are not followed up',
    edits: [
      edit('src/node/view/gossip-exchange.ts', 'if (!members.begins(session)) return;', 'return;'),
    ],
  },
  {
    name: 'D14: views are never answered, nor sent as a whole',
    edits: [
      edit(
        'src/node/view/gossip-exchange.ts',
        'const pull = chunk.pull && this.#mayPull(session);',
        'const pull = false;',
      ),
      edit(
        'src/node/view/gossip-exchange.ts',
        'if (chosen) sendView(chosen, members.whole(true));',
        '',
      ),
    ],
  },
  {
    name: 'D15: T decides though the rhythm of the beats is to',
    edits: [
      edit(
        'src/node/session/peer-liveness.ts',
        'phi && this.#arrivals ?',
        'phi && !this.#arrivals ?',
      ),
    ],
  },
  {
    name: 'D15: beats like clockwork make a node hasty',
    edits: [
      edit('src/membership/phi.ts', 'Math.max(stdDevMs, minStdDevMs)', '(minStdDevMs && stdDevMs)'),
    ],
  },
  {
    name: 'a dial meets whoever answers',
    edits: [
      edit(
        'src/membership/admission.ts',
        "if (expectedPeer === '' || expectedPeer === selfId) return true;",
        'if (selfId) return true;',
      ),
    ],
  },
  {
    name: 'a session that was replaced still speaks',
    edits: [
      edit('src/node/inbox.ts', 'if (sessions.with(session.peerId) !== session) return;', ''),
    ],
  },
  {
    name: 'stop leaves a nodeUp that is held back',
    edits: [edit('src/node/core.ts', 'damper.stop();', '')],
  },
  {
    name: 'stop leaves an address that is to be tried',
    edits: [edit('src/node/core.ts', 'dialBack.stop();', '')],
  },
  {
    name: 'stop leaves the heartbeat running',
    edits: [
      edit(
        'src/node/heartbeat-loop.ts',
        'this.#isRunning = false;\n    this.#clock.clearTimeout(this.#timer);',
        '',
      ),
    ],
  },
  {
    name: 'a seed whose node is gone is not tried again',
    edits: [edit('src/machines/seed.ts', "lost: 'waiting',", '')],
  },
  {
    name: 'a seed that has met a node is not searched for others',
    edits: [edit('src/machines/seed.ts', "invoke: { src: 'search',", "meta: { src: 'search',")],
  },
  {
    name: 'names that nobody answers for are looked up all at once',
    edits: [
      edit(
        'src/system/lookups.ts',
        'if (!isAnswered) return this.#answer(host, silence(host));',
        '',
      ),
    ],
  },
  {
    name: 'nobody learns of the other address of a machine',
    edits: [
      edit(
        'src/node/inbox.ts',
        'const moved = dialAddresses.receive(message);',
        'const moved = null;',
      ),
    ],
  },
  {
    name: 'a node takes its former address for its own',
    edits: [
      edit(
        'src/node/dialling/dialling.ts',
        ' && dialAddresses.isAt(id, text);',
        ' && dialAddresses !== null;',
      ),
    ],
  },
  {
    name: 'a call takes a node for itself that has the same address in its id',
    edits: [
      edit(
        'src/api/calls.ts',
        'return known === undefined ? dialling.isOwn(seed) : known === nodes.self.id;',
        'return dialling.isOwn(seed) || known === nodes.self.id;',
      ),
    ],
  },
  {
    name: 'a call has no time limit',
    edits: [
      edit(
        'src/api/calls.ts',
        "() => fail(new ConnectError(target, 'timeout',",
        "() => false && fail(new ConnectError(target, 'timeout',",
      ),
    ],
  },
  {
    name: 'stop does not answer the calls that wait',
    edits: [edit('src/api/node-lifecycle.ts', 'this.#rejectCalls();', '')],
  },
  {
    name: 'who was hung up on is dialled again',
    edits: [
      edit(
        'src/node/handshake/session-lifecycle.ts',
        'this.#hungUp.set(session.peerId, session.peerUid);',
        '',
      ),
    ],
  },
  {
    name: 'a change of secrets closes what was proven by the former one',
    edits: [
      edit(
        'src/node/dialling/rotation.ts',
        'if (!members.begins(session)) return;',
        "if (members) return this.parts.sessionLifecycle.retire(session, 'secret_retired');",
      ),
    ],
  },
  {
    name: 'a link is renewed with another life of its peer',
    edits: [
      edit(
        'src/node/handshake/dialer.ts',
        "purpose === 'renew' && !isConnected",
        "purpose === 'renew' && !id",
      ),
      edit(
        'src/node/handshake/admission.ts',
        'if (renew && !sessionLifecycle.isLeaving) {',
        'if (!peer) {',
      ),
    ],
  },
  {
    name: 'actors: what comes over the later of two links does not wait for the former',
    edits: [
      edit(
        'src/actors/association/inbound.ts',
        'if (session === this.#first) return',
        'if (body) return',
      ),
    ],
  },
  {
    name: 'actors: a line leads to whatever life its node is in',
    edits: [
      edit(
        'src/actors/actors.ts',
        'return association?.uid === uid ? association : new Association(nodeId, uid, null, node);',
        'return association ?? new Association(nodeId, uid, null, node);',
      ),
    ],
  },
  {
    name: 'actors: what has not left is forgotten when another link takes over',
    edits: [edit('src/actors/association/association.ts', 'this.outbox?.handOver(to);', '')],
  },
  {
    name: 'actors: asks are not settled when their node goes',
    edits: [
      edit(
        'src/actors/association/association.ts',
        "for (const ask of this.pending.all()) this.#settle(ask, 'node_down', 'maybe');",
        '',
      ),
    ],
  },
  {
    name: 'actors: an ask under way is said not to have been delivered',
    edits: [
      edit(
        'src/actors/association/association.ts',
        "pending.reject(this.failure(reason, 'maybe', pending.target, cause));",
        "pending.reject(this.failure(reason, 'no', pending.target, cause));",
      ),
    ],
  },
  {
    name: 'actors: an ask that was refused is said to have been delivered',
    edits: [
      edit(
        'src/actors/association/association.ts',
        "incomingAsks.fail(target, ask, 'no_actor', 'no');",
        "incomingAsks.fail(target, ask, 'no_actor', 'yes');",
      ),
    ],
  },
  {
    name: 'actors: the number of an ask is used again at once',
    edits: [
      edit(
        'src/actors/association/pending-asks.ts',
        'this.#rounds.next() * SLOTS + slot',
        'SLOTS + slot',
      ),
    ],
  },
  {
    name: 'actors: asks have no time limit',
    edits: [
      edit('src/actors/association/association.ts', 'this.#host.deadlines.expect(deadline);', ''),
    ],
  },
  {
    name: 'actors: any number of asks may wait',
    edits: [
      edit(
        'src/actors/association/association.ts',
        'if (this.pending.size >= this.#mostAsks(target)) {',
        'if (this.pending.size < 0) {',
      ),
    ],
  },
  {
    name: 'actors: the limit of data that wait is looked at once a turn',
    edits: [
      edit(
        'src/node/session/outbox.ts',
        'if (this.#waiting.bytes >= this.#limits.maxDataQueueBytes && !isUrgent) return this.#refuse();',
        '',
      ),
    ],
  },
  {
    name: 'actors: whoever answers is not told that the asker is gone',
    edits: [
      edit(
        'src/actors/association/incoming-asks.ts',
        'for (const replyTo of [...this.open.values()]) replyTo.cancel();',
        '',
      ),
    ],
  },
  {
    name: 'actors: stop leaves those that run',
    edits: [
      edit(
        'src/actors/actor-node.ts',
        'for (const localActor of [...this.table.values()]) localActor.stop();',
        '',
      ),
    ],
  },
  {
    name: 'actors: stop leaves the time limits of asks',
    edits: [edit('src/actors/actor-node.ts', 'this.deadlines.stop();', '')],
  },
  {
    name: 'actors: a message overtakes a large one',
    edits: [
      edit(
        'src/node/session/backlog.ts',
        'return target === SERVICE || this.#targets.has(target) || this.#targets.has(SERVICE);',
        'return target === SERVICE;',
      ),
    ],
  },
  {
    name: 'actors: a large message overtakes those before it',
    edits: [edit('src/node/session/backlog.ts', ' && large.after <= this.#taken', '')],
  },
  {
    name: 'actors: a monitor is forgotten when its node goes',
    edits: [
      edit(
        'src/actors/monitoring/outgoing-monitors.ts',
        'this.#count(payer, -1);\n    this.#reportNodeDown(monitors);',
        'this.#count(payer, -1);',
      ),
    ],
  },
  {
    name: 'actors: who watches is forgotten when a link is replaced',
    edits: [
      edit(
        'src/actors/actor-node.ts',
        'if (present?.association.uid === peerUid) return present.move(session);',
        `if (present?.association.uid === peerUid) {
      this.incomingMonitors.lost(present.association);
      return present.move(session);
    }`,
      ),
    ],
  },
  {
    name: 'actors: what was lost with a link is not told anew',
    edits: [
      edit(
        'src/actors/association/association.ts',
        'if (missing > 0 || this.#tally.isNew) this.#host.requestResync(this);',
        '',
      ),
    ],
  },
  {
    name: 'actors: who comes later is not told of names',
    edits: [
      edit(
        'src/actors/names/own-entries.ts',
        'for (const [key, entry] of this.#shared) peer.put(key, entry);',
        '',
      ),
    ],
  },
  {
    name: 'actors: names outlive their node',
    edits: [
      edit(
        'src/actors/names/directory.ts',
        'this.#ownEntries.lost(association);\n    this.clear(peer);',
        'this.#ownEntries.lost(association);',
      ),
    ],
  },
  {
    name: 'shards: an answer goes to whoever has waited for longest',
    edits: [
      edit(
        'src/sharding/transport/requester.ts',
        'const pending = this.#take(exchange);\n    if (pending === undefined) {',
        'const pending = this.#take([...this.#pending.all()][0] ?? exchange);\n    if (pending === undefined) {',
      ),
    ],
  },
  {
    name: 'shards: what a lost node worked on is said not to have been delivered',
    edits: [
      edit(
        'src/sharding/carriers/mesh/outgoing-requests.ts',
        'writeFailure(new ShardOwnerLostError(shard, association.nodeId))',
        'writeFailure(new NoShardSubscriberError(shard))',
      ),
    ],
  },
  {
    name: 'shards: what has waited for its node is sent twice',
    edits: [
      edit('src/sharding/carriers/mesh/outgoing-requests.ts', 'this.#waiting.delete(waiting);', ''),
    ],
  },
  {
    name: 'shards: who has left keeps its own',
    edits: [
      edit(
        'src/sharding/node/live-shards.ts',
        'if (!nodeIds.has(nodeId)) table.leave(nodeId);',
        'if (!nodeId) table.leave(nodeId);',
      ),
    ],
  },
];
