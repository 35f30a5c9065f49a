/** The rows of the transcript. The server and the page both import this file. */
import type { ModelMessage, ToolCallPart } from 'ai';

/** A turn is a question, at position 0, and all that the model and its tools add to it. */
export interface Place {
  readonly turn: number;
  readonly position: number;
}

export interface Row extends Place {
  readonly message: ModelMessage;
}

export function textOf({ content }: ModelMessage): string {
  if (typeof content === 'string') return content;
  return content.map((part) => (part.type === 'text' ? part.text : '')).join('');
}

/** The calls that this application has to run. Those that the provider has run are left out. */
export function callsOf({ content }: ModelMessage): ToolCallPart[] {
  if (typeof content === 'string') return [];
  return content.flatMap((part) =>
    part.type === 'tool-call' && !part.providerExecuted ? part : [],
  );
}

export function resultsOf(message: ModelMessage): { toolCallId: string; output: unknown }[] {
  if (message.role !== 'tool') return [];
  return message.content.flatMap((part) =>
    part.type === 'tool-result' && 'value' in part.output
      ? { toolCallId: part.toolCallId, output: part.output.value }
      : [],
  );
}
