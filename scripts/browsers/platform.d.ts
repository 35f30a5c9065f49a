// The APIs of the web that code for browsers may use. Chrome 100, Firefox 97 and Safari 15.4 have
// them all. TypeScript's library `dom` cannot serve here, because it describes the newest browsers.

interface EventTarget {
  addEventListener(
    type: string,
    listener: () => void,
    options?: { once?: boolean; signal?: AbortSignal },
  ): void;
  removeEventListener(type: string, listener: () => void): void;
}

interface AbortSignal extends EventTarget {
  readonly aborted: boolean;
  readonly reason: unknown;
  throwIfAborted(): void;
}

declare class AbortController {
  readonly signal: AbortSignal;
  abort(reason?: unknown): void;
}

declare class DOMException extends Error {
  constructor(message?: string, name?: string);
}

declare class Headers {
  constructor(headers?: Record<string, string>);
  get(name: string): string | null;
  set(name: string, value: string): void;
}

interface RequestInit {
  method?: string;
  headers?: Headers;
  body?: string;
  credentials?: 'omit' | 'same-origin' | 'include';
  redirect?: 'manual';
  signal?: AbortSignal;
}

interface ReadableStream<T> {
  getReader(): {
    read(): Promise<{ done: false; value: T } | { done: true; value: undefined }>;
    cancel(): Promise<void>;
  };
}

interface Response {
  readonly body: ReadableStream<Uint8Array> | null;
  readonly headers: Headers;
  readonly ok: boolean;
  readonly redirected: boolean;
  readonly status: number;
  readonly type: string;
  readonly url: string;
  json(): Promise<unknown>;
  text(): Promise<string>;
}

declare class TextDecoder {
  decode(bytes?: Uint8Array, options?: { stream?: boolean }): string;
}

declare class TextEncoder {
  encode(text: string): Uint8Array;
}

declare class URL {
  constructor(url: string, base?: string);
  readonly host: string;
}

declare var crypto: { getRandomValues(bytes: Uint8Array): Uint8Array };
declare function fetch(url: string, init?: RequestInit): Promise<Response>;
declare function setTimeout(fire: () => void, delayMs: number): unknown;
declare function clearTimeout(timer: number): void;
declare function structuredClone<T>(value: T): T;

/** Browsers lack it, so the code has to test for it. */
declare var process:
  | {
      getBuiltinModule?(name: 'node:async_hooks'): {
        AsyncResource: new (type: string) => { runInAsyncScope(run: () => void): void };
      };
    }
  | undefined;
