import { hash } from 'node:crypto';
import { Cluster } from 'chartmesh';
import { rooms } from 'chartmesh/rooms';
import { expose, web } from 'chartmesh/web';
import * as v from 'valibot';
import { machine } from './room.ts';

const DECK = [1, 2, 3, 5, 8, 13, 21, 34];
const NAME = /^[\w-]{1,20}$/;
const CLICK = v.object({ round: v.number() });
const VOTE = v.object({ ...CLICK.entries, card: v.picklist(DECK) });

await Cluster.start({
  nodeName: process.env.NODE_NAME ?? 'rooms',
  host: '127.0.0.1',
  port: Number(process.env.NODE_PORT),
  seeds: process.env.SEEDS,
  clusterSecret: process.env.CHARTMESH_SECRET,
});

// Call this late: it takes over live rooms, which a later error at startup would lose.
export const tables = rooms(Cluster, { name: 'tables', machine });

export const api = web({
  // Replace this with your login. The browser's secret distinguishes two players with one name.
  caller({ headers }) {
    const [name, secret] = [headers.get('x-user') ?? '', headers.get('x-secret')];
    return NAME.test(name) && secret ? { id: `${name}#${hash('sha256', secret)}` } : null;
  },
  kinds: {
    tables: expose(tables, {
      create: { schema: null, allow: ({ key }) => NAME.test(key), input: () => undefined },
      read: () => true,
      present: () => true,
      send: () => true,
      events: { vote: VOTE, reveal: CLICK, next: CLICK },
      delays: ['countdown'],
      shared: ['round', 'online'],
      view: ({ caller, value, context: { votes } }) => ({
        deck: DECK,
        me: caller.id,
        votes: votes.map(({ by, card }) => ({
          by,
          card: value === 'revealed' || by === caller.id ? card : null,
        })),
      }),
    }),
  },
});
