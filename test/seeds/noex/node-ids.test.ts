/** The rules and helpers of noex for node ids. No test here opens a connection. */
import { expect, test } from 'vitest';
import { InvalidNodeIdError, NodeId } from '../../../src/index.ts';

test('NodeId.create joins a name, a host and a port, and the getters return each part', () => {
  const id = NodeId.create('summit', 'alps.test', 7100);
  expect(id).toBe('summit@alps.test:7100');
  expect([NodeId.getName(id), NodeId.getHost(id), NodeId.getPort(id)]).toEqual([
    'summit',
    'alps.test',
    7100,
  ]);
  expect(NodeId.components(id)).toEqual({ name: 'summit', host: 'alps.test', port: 7100 });
});

test('NodeId.components also accepts a string that has not been parsed', () => {
  expect(NodeId.components('lake@127.0.0.9:81')).toEqual({
    name: 'lake',
    host: '127.0.0.9',
    port: 81,
  });
});

test.each([
  ['an IPv4 address', 'ridge@127.0.0.2:7100'],
  ['an IPv6 address in brackets', 'ridge@[2001:db8::7]:7100'],
  ['a host name', 'ridge@north.alps.test:7100'],
  ['digits, hyphens and underscores in its name', 'Rain_gauge-04@alps.test:7100'],
  ['a name of 64 characters', `${'r'.repeat(64)}@alps.test:7100`],
  ['port 1', 'ridge@alps.test:1'],
  ['port 65535', 'ridge@alps.test:65535'],
])('an id with %s is valid, and parsing returns it unchanged', (_, id) => {
  expect([NodeId.isValid(id), NodeId.parse(id), NodeId.tryParse(id)]).toEqual([true, id, id]);
});

test.each([
  ['no characters', ''],
  ['a digit at the start of its name', '4winds@alps.test:7100'],
  ['a dot in its name', 'rain.gauge@alps.test:7100'],
  ['a name of 65 characters', `${'r'.repeat(65)}@alps.test:7100`],
  ['no name', 'alps.test:7100'],
  ['an IPv6 address without brackets', 'ridge@2001:db8::7:7100'],
  ['no port', 'ridge@alps.test'],
  ['port 0', 'ridge@alps.test:0'],
  ['port 65536', 'ridge@alps.test:65536'],
  ['a fractional port', 'ridge@alps.test:71.5'],
])('an id with %s is invalid: parse throws, and tryParse returns undefined', (_, id) => {
  expect([NodeId.isValid(id), NodeId.tryParse(id)]).toEqual([false, undefined]);
  expect(() => NodeId.parse(id)).toThrow(InvalidNodeIdError);
});

test('NodeId.equals is true only if the name, the host and the port are all the same', () => {
  const id = NodeId.create('summit', 'alps.test', 7100);
  const others = [
    'summit@alps.test:7100',
    'valley@alps.test:7100',
    'summit@andes.test:7100',
    'summit@alps.test:7101',
  ];
  const answers = others.map((other) => NodeId.equals(id, NodeId.parse(other)));
  expect(answers).toEqual([true, false, false, false]);
});
