/**
 * Compresses large values with LZ4, which costs the server far less CPU time than its default,
 * pglz. The method is a setting of each transaction and not of the columns, so it needs no
 * privilege, no `alter table` and no lock, and works behind a pooler. PostgreSQL notes the method
 * in each value, and a column with its own `compression` ignores the setting.
 */

/**
 * Is true if the server has LZ4, and nobody has set `default_toast_compression` for the server, the
 * database, the role or the connection. It is null before PostgreSQL 14.
 */
export const MAY_USE_LZ4 = `(select source = 'default' and 'lz4' = any (enumvals)
  from pg_settings where name = 'default_toast_compression')`;

export const USE_LZ4 = `set_config('default_toast_compression', 'lz4', true)`;
