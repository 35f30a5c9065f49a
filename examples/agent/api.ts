/** What a page may see and do: the chat's state below `/api`, and its rows at `/messages`. */
import type { EntitiesOf } from 'chartmesh/durable';
import { type Caller, expose, web } from 'chartmesh/web';
import { z } from 'zod';
import type { chatKind } from './chat.ts';
import { services } from './services.ts';

const Count = z.int().min(0).max(1_000_000_000);
const Place = z.object({ turn: Count, position: Count });
const Query = z.coerce.number().pipe(Count);
const Range = z
  .object({ chat: z.string().max(200), turn: Query, position: Query, lastTurn: Query })
  .refine(({ turn, lastTurn }) => lastTurn - turn < 100, 'ask for at most 100 turns');

/** Stands in for your login. */
const callerOf = (_request: Request): Caller | null => ({ id: 'ann' });

/** A key is the owner's id, a colon and a random part. So the rows need no lookup of the entity. */
const owns = ({ id }: Caller, key: string) => key.slice(0, key.lastIndexOf(':') + 1) === `${id}:`;

export function apiOf(chats: EntitiesOf<typeof chatKind>) {
  return web({
    caller: callerOf,
    // `stop` carries the text that the page has shown.
    limits: { bodyBytes: 500_000 },
    kinds: {
      chats: expose(chats, {
        read: ({ caller, key }) => owns(caller, key),
        create: ({ caller, key }) => owns(caller, key),
        send: () => true,
        view: ({ context: { turn, position, queue, calls } }) => ({ turn, position, queue, calls }),
        events: {
          say: z.object({ text: z.string().trim().min(1).max(50_000) }),
          stop: Place.extend({ draft: z.string() }),
          approve: Place,
          deny: Place,
        },
        answers: { say: ({ answer }) => answer },
        progress: {
          think: ({ progress }: { progress: string }) => progress,
          tool: ({ all }: { all: readonly { id: string; progress: string }[] }) => all,
        },
      }),
    },
  });
}

export type Api = ReturnType<typeof apiOf>;

export async function messages(request: Request): Promise<Response> {
  const caller = callerOf(request);
  if (!caller) return new Response('Log in first', { status: 401 });
  const range = Range.safeParse(Object.fromEntries(new URL(request.url).searchParams));
  if (!range.success) return new Response(z.prettifyError(range.error), { status: 400 });
  const { chat, lastTurn, ...from } = range.data;
  if (!owns(caller, chat)) return new Response('No such chat', { status: 404 });
  const rows = await services.transcript.load(chat, from, lastTurn);
  return Response.json(rows, { headers: { 'cache-control': 'no-store' } });
}
