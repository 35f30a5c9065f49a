// The page shows a table if its address names one and a user, and otherwise the lobby.
import { useEffect, useState } from 'react';
import { createRoot } from 'react-dom/client';
import { user } from './parts.tsx';
import { Table } from './table.tsx';

const NAME = /^[-\w]{1,20}$/;
const RULE = 'A name has 1 to 20 characters: A to Z, digits, - and _.';
const FIELD = { required: true, pattern: '[\\w\\-]{1,20}', title: RULE };
const table = new URLSearchParams(location.search).get('table') ?? '';

/** A list is not live, so the lobby polls. */
function OpenTables({ name }: { name: string }) {
  const [tables, setTables] = useState<{ key: string; online: number }[] | string>('Loading…');
  useEffect(() => {
    const load = () =>
      fetch('/lobby', { signal: AbortSignal.timeout(3_000) })
        .then((response) => (response.ok ? response.json() : Promise.reject(response)))
        .then(setTables, () => setTables('The list is unavailable. Retrying…'));
    void load();
    const timer = setInterval(load, 3_000);
    return () => clearInterval(timer);
  }, []);
  if (typeof tables === 'string') return <p>{tables}</p>;
  if (tables.length === 0) return <p>None yet. Yours will be the first.</p>;
  return tables.map(({ key, online }) => (
    <a key={key} className="open" href={`?${new URLSearchParams({ table: key, user: name })}`}>
      <b>{key}</b> {online} online
    </a>
  ));
}

function Lobby() {
  const [name, setName] = useState(user);
  const [key, setKey] = useState(table || 'sprint');
  return (
    <main>
      <h1>Planning poker</h1>
      <p>Estimate together. Cards stay hidden until everybody has chosen.</p>
      <form>
        <label>
          Your name
          <input name="user" value={name} onChange={(e) => setName(e.target.value)} {...FIELD} />
        </label>
        <label>
          Table
          <input name="table" value={key} onChange={(e) => setKey(e.target.value)} {...FIELD} />
        </label>
        {[name, key].some((each) => each && !NAME.test(each)) && <p role="alert">{RULE}</p>}
        <button type="submit" className="primary">
          Take a seat
        </button>
      </form>
      <h2>Open tables</h2>
      <OpenTables name={name} />
    </main>
  );
}

function Page() {
  if (!NAME.test(user) || !NAME.test(table)) return <Lobby />;
  return (
    <main>
      <header>
        <h1>{table}</h1>
        <a href={`?table=${table}`} target="_blank" rel="noopener">
          Add a player
        </a>
        <a href={`?user=${user}`}>Lobby</a>
      </header>
      <Table name={table} />
    </main>
  );
}

createRoot(document.body.appendChild(document.createElement('div'))).render(<Page />);
