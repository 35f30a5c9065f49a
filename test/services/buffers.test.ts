import { expect, test } from 'vitest';
import { simulated } from './simulated.ts';

test('a `Buffer` causes one warning for each method on the node that sends it, and a `Uint8Array` none', async () => {
  const { eventsOn, on, outcome, sim, users } = await simulated(2);
  const warnings = [eventsOn(1, 'warning'), eventsOn(2, 'warning')];
  const photo = async () => ({ content: Buffer.from('hi') });
  await outcome(on(2).serve('users', { photo, upload: () => 'ok', plain: (bytes) => bytes }));
  for (let round = 0; round < 3; round += 1) {
    expect(await outcome(users.ask('photo'))).toStrictEqual({ content: Uint8Array.of(104, 105) });
    await outcome(users.ask('upload', [Buffer.from('hi')]));
    await outcome(users.ask('plain', Uint8Array.of(1)));
  }
  await sim.advance(1);
  const about = (text: string) => [
    { code: 'CHARTMESH_BUFFER_SENT', message: expect.stringContaining(text) },
  ];
  expect(warnings).toMatchObject([
    about('a call of the method users.upload contains a Buffer'),
    about('a reply of the method users.photo contains a Buffer'),
  ]);
});
