/** The earlier messages of a chat, as `useChat` keeps them. */
import type { UIMessage } from 'ai';
import { callsOf, resultsOf, textOf } from '../messages.ts';
import type { LoadRows } from './rows.ts';

const SHOWN_TURNS = 20;

/** Ends with the question of `lastTurn`. The transport replays its answer, finished or not. */
export async function historyOf(load: LoadRows, lastTurn: number): Promise<UIMessage[]> {
  const rows = await load({ turn: Math.max(1, lastTurn - SHOWN_TURNS + 1), position: 0 }, lastTurn);
  return [...Map.groupBy(rows, ({ turn }) => turn)].flatMap(([turn, [question, ...rest]]) => {
    const text = question ? textOf(question.message) : '';
    const asked: UIMessage = {
      id: `question-${turn}`,
      role: 'user',
      parts: [{ type: 'text', text }],
    };
    if (turn === lastTurn) return [asked];
    const results = rest.flatMap(({ message }) => resultsOf(message));
    const parts = rest
      .filter(({ message }) => message.role === 'assistant')
      .flatMap(({ message }): UIMessage['parts'] => [
        { type: 'text', text: textOf(message) },
        ...callsOf(message).map(({ toolCallId, toolName, input }) => {
          const output = results.find((result) => result.toolCallId === toolCallId)?.output;
          const state = 'output-available';
          return { type: 'dynamic-tool', state, toolCallId, toolName, input, output } as const;
        }),
      ]);
    return [asked, { id: `answer-${turn}`, role: 'assistant', parts }];
  });
}
