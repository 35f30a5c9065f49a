/** The SQL with which PostgreSQL finds the given rows of a part, and compares them with its own. */
import { quoted } from '../../durable/store/postgres/connections.ts';
import { type Column, givenSql } from '../copy/statements.ts';
import { conditionOf, type Part } from './database.ts';

/**
 * Joins each row of `given` to the row `found` with its key, by the index of the part (see
 * `postgres/sql.ts`). The parameters are the values of `fixed`, and then the lists of `columns`.
 */
export function lookUpSql(part: Part, columns: readonly Column[], selected: string): string {
  const { table, order, fixed } = part;
  const equal = order.map((name, at) => {
    const value = `given.${quoted(name)}::${columns.find((each) => each.name === name)?.type}`;
    return `${quoted(name)} ${at < order.length - 1 ? `= ${value}` : `between ${value} and ${value}`}`;
  });
  return `${givenSql(columns, Object.keys(fixed).length + 1)} cross join lateral (
    select ${selected} from ${table} where ${conditionOf(part)} and ${equal.join(' and ')}
    order by ${table}."${order.at(-1)}" limit 1
  ) found`;
}

/**
 * The condition that `found` has the value of `given` in this column. Most values are compared as
 * strings, since a cast of the given value would repeat any rounding of the insert.
 */
export function isStoredSql({ name, type }: Column): string {
  const [found, given] = [`found.${quoted(name)}`, `given.${quoted(name)}`];
  if (type === 'bytea' || type === 'jsonb')
    return `${found} is not distinct from ${given}::${type}`;
  const text = `${found}${type === 'boolean' ? '::integer' : ''}::text`;
  return `${text} collate "C" is not distinct from ${given}`;
}
