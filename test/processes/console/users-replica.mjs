/** A replica of the service `users`. The one that is named `broken` has no database. */
import { Cluster } from 'chartmesh';

const [nodeName, seed, port] = process.argv.slice(2);
const database = nodeName === 'broken' ? undefined : { users: ['ada'] };

await Cluster.start({ nodeName, host: '127.0.0.1', port: Number(port), seeds: [seed] });
await Cluster.actors.serve('users', {
  count: () => 1,
  list: () => database.users,
});
console.log('serving');
