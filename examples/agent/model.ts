/** One call of a model, through the AI SDK. */
import { APICallError, type LanguageModel, type ModelMessage, streamText } from 'ai';
import type { Tools } from './tools.ts';

interface ModelCall {
  readonly model: LanguageModel;
  readonly tools: Tools;
  readonly messages: ModelMessage[];
  readonly signal: AbortSignal;
  onText(textSoFar: string): void;
}

/** Resolves to the model's whole message, with its tool calls and the provider's metadata. */
export async function callModel({ model, tools, messages, signal, onText }: ModelCall) {
  const result = streamText({
    model,
    instructions: 'You are the support agent of a shop.',
    messages,
    // Without `execute`, the SDK returns each call, and the machine runs it as a step.
    tools: Object.fromEntries(
      Object.entries(tools).map(([name, { description, inputSchema }]) => [
        name,
        { description, inputSchema },
      ]),
    ),
    abortSignal: signal,
    // The step retries, and its node logs the errors.
    maxRetries: 0,
    onError: () => {},
  });
  let text = '';
  try {
    for await (const part of result.stream) {
      if (part.type === 'error') throw part.error;
      if (part.type !== 'text-delta') continue;
      text += part.text;
      onText(text);
    }
  } catch (error) {
    throw failureOf(error);
  }
  // An abort ends the stream without an error.
  signal.throwIfAborted();
  const message = (await result.responseMessages).find(({ role }) => role === 'assistant');
  if (!message) throw new Error('The model has returned no message');
  return message;
}

/** The SDK's errors may contain the whole prompt, which must not be stored with the entity. */
function failureOf(error: unknown): Error {
  const { message = String(error), cause, retryable, retryAfterMs } = Object(error);
  // An error of the SDK's gateway has the `APICallError` as its cause.
  const call = [error, cause].find((each) => APICallError.isInstance(each));
  if (!call) return Object.assign(new Error(message), { retryable, retryAfterMs });
  const { isRetryable, statusCode = 0, responseHeaders = {} } = call;
  return Object.assign(new Error(message), {
    // A stream that breaks has had the status 200, and is worth a retry.
    retryable: isRetryable || statusCode < 400,
    retryAfterMs: retryAfterMsOf(responseHeaders),
  });
}

/** `Retry-After` is a number of seconds or a date. Some providers also send milliseconds. */
function retryAfterMsOf(headers: Record<string, string>): number | undefined {
  const { 'retry-after-ms': ms, 'retry-after': after = '' } = headers;
  const delays = [Number(ms), Number(after) * 1_000, Date.parse(after) - Date.now()];
  return delays.find((delay) => delay > 0);
}
