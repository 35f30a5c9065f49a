/** Turns the programs of the manual into modules that can be imported without running them. */
import { fileURLToPath } from 'node:url';

const root = fileURLToPath(new URL('../../', import.meta.url));

const ENTRIES: Record<string, string> = {
  '': 'index',
  '/machine': 'machine',
  '/durable': 'durable/index',
  '/rooms': 'rooms/index',
  '/sharding': 'sharding/index',
  '/testing': 'testing/index',
  '/web': 'web/index',
};

/** The text with imports of this checkout's sources in place of the package. */
export function withSourceImports(text: string): string {
  return text.replace(/'chartmesh(\/\w+|)'/g, (_, path) => `'${root}src/${ENTRIES[path]}.ts'`);
}

/** The program up to the end of one machine, which becomes its default export. */
export function machineModule(program: string, name = 'machine'): string {
  const end = new RegExp(
    `const ${name} = [^]*?^(?:\\}\\)|  \\.done\\(.*\\)|\\S.*createMachine\\(.*\\));$`,
    'm',
  );
  const [definition = ''] = end.exec(program) ?? [];
  const head = program.slice(0, program.indexOf(definition) + definition.length);
  return `${head}\nexport default ${name};`;
}
