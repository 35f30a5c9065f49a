import { useSelector } from '@xstate/react';
import { connect } from 'chartmesh/client';
import { useEffect } from 'react';
import type { api } from './api.ts';
import { Action, Countdown, Felt, Hand, Notice, user } from './parts.tsx';

const client = connect<typeof api>('/api', { headers: () => ({ 'x-user': user }) });

export function Table({ name }: { name: string }) {
  const table = client.entity('tables', name);
  const state = useSelector(table, (snapshot) => snapshot);
  useEffect(() => {
    if (state.status === 'missing') table.create().catch(console.error);
  }, [table, state.status]);
  if (!state.context) return <Notice {...state} />;

  const { round } = state.context;
  const type = state.matches('revealed') ? 'next' : 'reveal';
  const play = (card: number) => table.send({ type: 'vote', round, card });
  const act = () => table.send({ type, round });
  return (
    <>
      <Felt {...state.context} isRevealed={state.matches('revealed')}>
        <Countdown due={state.delays.countdown} now={client.now} />
      </Felt>
      <Hand {...state.context} disabled={!state.can({ type: 'vote' })} onPlay={play} />
      <Action type={type} disabled={!state.can({ type })} onClick={act} />
      <Notice {...state} />
    </>
  );
}
