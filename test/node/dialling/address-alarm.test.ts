import { expect, it } from 'vitest';
import type { Warning } from '../../../src/node/charts/node-config.ts';
import { AddressAlarm, type AddressAlarmParts } from '../../../src/node/dialling/address-alarm.ts';

function alarm(config: Partial<AddressAlarmParts['config']>, boundHost: string) {
  const told: string[] = [];
  const parts = {
    config: {
      host: boundHost,
      advertiseHost: undefined,
      advertisePort: undefined,
      isGuest: false,
      ...config,
    },
    boundHost,
    warn: ([first]: readonly Warning[]) => told.push(`${first?.code} ${first?.message}`),
  };
  return { alarm: new AddressAlarm(parts), told };
}

it('a node warns once if its `host` is a name that resolves to a loopback address', () => {
  const { alarm: own, told } = alarm({ host: 'machine-1' }, '127.0.1.1');
  own.listening();
  own.listening();
  expect(told).toEqual([
    'CHARTMESH_ADDRESS other machines cannot dial this node: machine-1 is the loopback ' +
      "address 127.0.1.1 on this machine. Set host to '0.0.0.0', or to one of this host's " +
      'network addresses',
  ]);
});

it('a node that listens on 127.0.0.1 warns about its own address when a dial to another host fails', () => {
  const { alarm: own, told } = alarm({}, '127.0.0.1');
  own.listening();
  own.dialFailed({ host: '127.0.0.1', port: 4369 });
  expect(told).toEqual([]);
  own.dialFailed({ host: '10.0.0.5', port: 4369 });
  expect(told).toEqual([
    expect.stringContaining('this node listens on 127.0.0.1 and dials 10.0.0.5:4369. Set host to'),
  ]);
});

it.each([
  [{ advertiseHost: 'a.example' }, '127.0.0.1', 'Correct advertiseHost and advertisePort'],
  [{ advertisePort: 5 }, '127.0.0.1', 'Correct advertiseHost and advertisePort'],
  [{}, '127.0.0.1', "Set host to '0.0.0.0'"],
  [{}, '0.0.0.0', 'Set advertiseHost to an address that leads to this node'],
])(
  'the warning about an unreachable own address has the remedy that fits the options %j and the bound address %s',
  (config, bound, remedy) => {
    const { alarm: own, told } = alarm(config, bound);
    own.unreachable('10.0.0.9:4369', 'refused');
    expect(told).toEqual([expect.stringContaining(remedy)]);
  },
);

it('a node on a loopback address does not warn if `advertiseHost` names a proxy in front of it', () => {
  const { alarm: own, told } = alarm({ host: 'here', advertiseHost: '10.0.0.9' }, '127.0.0.1');
  own.listening();
  own.dialFailed({ host: '10.0.0.5', port: 4369 });
  expect(told).toEqual([]);
});
