/** Joins `useChat`, which keeps the messages, with the entity, which says what the user can do. */
import { useChat } from '@ai-sdk/react';
import { useSelector } from '@xstate/react';
import { connect } from 'chartmesh/client';
import { useEffect, useMemo, useState } from 'react';
import type { Api } from '../api.ts';
import { historyOf } from './history.ts';
import { rowsOf } from './rows.ts';
import { chatOf, EntityTransport } from './transport.ts';

const client = connect<Api>('/api');

export function useAgent(id: string) {
  const chat = chatOf(client, id);
  const state = useSelector(chat, (snapshot) => snapshot);
  const load = useMemo(() => rowsOf('/messages', id), [id]);
  const transport = useMemo(() => new EntityTransport(chat, load), [chat, load]);
  const { messages, status, error, sendMessage, setMessages, resumeStream } = useChat({
    id,
    transport,
  });
  const [loadError, setLoadError] = useState<Error>();
  const [isUnsent, setUnsent] = useState(false);
  const connection = useSelector(client.connection, ({ status }) => status);

  const { turn = 0, position = 0, queue = [], calls = [] } = state.context ?? {};
  const isFollowing = status === 'submitted' || status === 'streaming';
  const savedTurn = queue[0] ? queue[0].turn - 1 : turn;

  // Catches up after a reload, and with a turn from the queue or from another tab.
  useEffect(() => {
    if (isFollowing || savedTurn <= transport.turn) return;
    let isCurrent = true;
    historyOf(load, savedTurn).then((history) => {
      if (!isCurrent) return;
      transport.turn = savedTurn;
      setLoadError(undefined);
      setMessages(history);
      void resumeStream();
    }, setLoadError);
    return () => {
      isCurrent = false;
    };
  }, [isFollowing, savedTurn, transport, load, setMessages, resumeStream]);

  const { failure } = state;
  const isDefinite = failure?.delivered === 'no' && failure.reason !== 'refused';
  const isUpToDate =
    state.status === 'missing' || (state.matches('idle') && turn === transport.turn);
  return {
    messages,
    waiting: queue.filter((question) => question.turn > transport.turn),
    /** The ids of the tool calls that wait for `approve` or `deny`. */
    unapproved: state.matches({ busy: 'approving' }) ? calls.map((call) => call.toolCallId) : [],
    canStop: state.can({ type: 'stop' }),
    /** Whether the last message may not have reached the queue. */
    isUnsent,
    isOffline: connection === 'offline',
    // After `refused` or `maybe`, the chat itself shows what has become of the click.
    error: error ?? loadError ?? (isDefinite ? failure : undefined),
    say(text: string) {
      setUnsent(false);
      if (isUpToDate && !isFollowing) void sendMessage({ text });
      else chat.ask({ type: 'say', text }).catch(() => setUnsent(true));
    },
    stop: () => chat.send({ type: 'stop', turn, position, draft: state.progress.think ?? '' }),
    decide: (type: 'approve' | 'deny') => chat.send({ type, turn, position }),
  };
}
