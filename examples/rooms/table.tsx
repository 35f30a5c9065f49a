import { useSelector } from '@xstate/react';
import { connect } from 'chartmesh/client';
import { useEffect } from 'react';
import type { api } from './api.ts';
import { Actions, Countdown, Felt, Hand, headers, Notice, Restart } from './parts.tsx';

const client = connect<typeof api>('/api', { headers });

export function Table({ name }: { name: string }) {
  const table = client.entity('tables', name);
  const state = useSelector(table, (snapshot) => snapshot);
  useEffect(() => {
    if (state.status !== 'missing' || state.stale) return;
    const create = () => table.create().catch(console.error);
    void create();
    const retries = setInterval(create, 3_000);
    return () => clearInterval(retries);
  }, [table, state.status, state.stale]);

  const { context } = state;
  return (
    <>
      {context && (
        <>
          <Felt {...context} isRevealed={state.matches('revealed')}>
            <Countdown due={state.delays.countdown} now={client.now} />
          </Felt>
          <Hand
            {...context}
            disabled={!state.can({ type: 'vote' })}
            onPlay={(card) => table.send({ type: 'vote', round: context.round, card })}
          />
          <Actions
            can={state.can}
            onMove={(move) => table.send({ ...move, round: context.round })}
          />
        </>
      )}
      <Restart life={state.life} round={context?.round} />
      <Notice key={state.revision} {...state} />
    </>
  );
}
