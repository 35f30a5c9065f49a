/**
 * The steps of a chat. Each gets the place of its message from the machine, saves the message
 * there, and returns references instead of text.
 */
import type { ModelMessage } from 'ai';
import { step } from 'chartmesh/machine';
import { callsOf, type Place } from './messages.ts';
import { services } from './services.ts';

/** The model sees this many turns, including the present one. */
const PROMPT_TURNS = 10;

export const LONGEST_ANSWER_MS = 300_000;

interface At extends Place {
  readonly chat: string;
}

export interface Call {
  readonly toolCallId: string;
  readonly toolName: string;
  readonly needsApproval: boolean;
}

/** `position` is the place of the call's result. */
type PlacedCall = Call & { readonly position: number };

async function save({ chat, ...place }: At, message: ModelMessage): Promise<Call[]> {
  return referencesOf(await services.transcript.save(chat, place, message));
}

function referencesOf(message: ModelMessage): Call[] {
  return callsOf(message).map(({ toolCallId, toolName }) => ({
    toolCallId,
    toolName,
    needsApproval: services.tools[toolName]?.needsApproval === true,
  }));
}

function saveResult(at: At, { toolCallId, toolName, position }: PlacedCall, value: string) {
  const output = { type: 'text', value } as const;
  const content = [{ type: 'tool-result', toolCallId, toolName, output } as const];
  return save({ ...at, position }, { role: 'tool', content });
}

export const saveQuestion = step<void, At & { text: string }>(async ({ input }) => {
  await save(input, { role: 'user', content: input.text });
});

export const think = step<Call[], At, string>(
  async ({ input, signal, report }) => {
    const { callModel, model, tools, transcript } = services;
    const { chat, turn, position } = input;
    const rows = await transcript.load(chat, { turn: turn - PROMPT_TURNS + 1, position: 0 }, turn);
    // An earlier attempt may have crashed after its insert.
    const saved = rows.find((row) => row.turn === turn && row.position === position);
    if (saved) return referencesOf(saved.message);
    const messages = rows.map((row) => row.message);
    return save(input, await callModel({ model, tools, messages, signal, onText: report }));
  },
  { timeoutMs: LONGEST_ANSWER_MS, retries: 5 },
);

/** Takes the place of an answer that was stopped or has failed, unless `think` was quicker. */
export const saveDraft = step<Call[], At & { text: string }>(({ input }) =>
  save(input, { role: 'assistant', content: input.text }),
);

/** The input's own place is that of the model's message, which has the call's arguments. */
export const tool = step<void, At & { call: PlacedCall }, string>(
  async ({ input, key, signal, report }) => {
    const { chat, turn, position, call } = input;
    const [row] = await services.transcript.load(chat, { turn, position }, turn);
    const asked = row && callsOf(row.message)[call.position - position - 1];
    if (!asked) throw new Error(`The transcript of ${chat} lacks the call ${call.toolCallId}`);
    const found = Object.hasOwn(services.tools, call.toolName) && services.tools[call.toolName];
    if (!found) throw refusal('There is no such tool');
    const { success, data, error } = found.inputSchema.safeParse(asked.input);
    if (!success) throw refusal(`The input is invalid: ${error.issues[0]?.message}`);
    await saveResult(input, call, await found.run(data, { key, signal, report }));
  },
  { retries: 5 },
);

/** Gives a result to each call that has none. Providers refuse a prompt with an unanswered call. */
export const closeCalls = step<void, At & { calls: (PlacedCall & { outcome: string })[] }>(
  async ({ input }) => {
    for (const call of input.calls) await saveResult(input, call, call.outcome);
  },
);

const refusal = (message: string) => Object.assign(new Error(message), { retryable: false });
