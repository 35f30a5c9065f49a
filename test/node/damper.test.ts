import { describe, expect, it } from 'vitest';
import type { ClusterEvent } from '../../src/inspect/events.ts';
import { NodeId } from '../../src/membership/node-id.ts';
import type { NodeInfo } from '../../src/membership/node-info.ts';
import { Damper, type DamperOwner } from '../../src/node/damper.ts';
import type { ViewParts } from '../../src/node/view/view-parts.ts';
import { TestClock } from '../../src/testing/clock/clock.ts';
import { givenParts } from './given-parts.ts';

const B = NodeId.parse('b@10.0.0.2:4369');

function damper(isOn = true) {
  const clock = new TestClock();
  const told: string[] = [];
  const event = (event: ClusterEvent) => {
    if (event.type === 'node.held') told.push(`held ${event.holdMs}`);
  };
  const nodes = { infoOf: (id: NodeId) => ({ id }) as NodeInfo };
  const parts = givenParts<ViewParts>({ clock, config: { flapDamping: isOn }, event, nodes });
  const owner: DamperOwner = {
    up: () => told.push('up'),
    down: (_, reason) => told.push(reason),
  };
  const all = new Damper({ ...parts, owner });
  const flap = (count: number) => {
    for (let index = 0; index < count; index += 1) {
      all.up(B);
      all.down(B, 'connection_closed');
    }
    told.length = 0;
  };
  return { clock, told, all, flap };
}

describe('flap damping', () => {
  it('passes on the first up and down events of a node immediately', () => {
    const { all, told } = damper();
    all.up(B);
    all.down(B, 'graceful_shutdown');
    expect(told).toEqual(['up', 'graceful_shutdown']);
  });

  it('delays the up event of a flapping node, and emits it if the node stays up', () => {
    const { all, told, clock, flap } = damper();
    flap(3);
    all.up(B);
    expect(told).toEqual(['held 1000']);
    clock.advance(999);
    expect(told).toEqual(['held 1000']);
    clock.advance(1);
    expect(told).toEqual(['held 1000', 'up']);
    all.down(B, 'heartbeat_timeout');
    expect(told.at(-1)).toBe('heartbeat_timeout');
  });

  it('emits neither up nor down if a flapping node goes down again during the delay', () => {
    const { all, told, clock, flap } = damper();
    flap(3);
    all.up(B);
    all.down(B, 'connection_closed');
    clock.advance(120_000);
    expect(told).toEqual(['held 1000']);
  });

  it('delays nothing with `flapDamping: false`', () => {
    const { all, told, flap } = damper(false);
    flap(20);
    all.up(B);
    expect(told).toEqual(['up']);
  });

  it('forgets a flapping node after a quiet minute', () => {
    const { all, told, clock, flap } = damper();
    flap(6);
    clock.advance(60_000);
    all.sweep(clock.now());
    all.up(B);
    expect(told).toEqual(['up']);
  });

  it('forgets each goodbye a minute after it, so that a later start counts as a flap', () => {
    const upAfter = (ms: number) => {
      const { all, told, clock } = damper();
      clock.advance(30_000);
      all.down(B, 'graceful_shutdown');
      for (let second = 0; second < ms / 1_000; second += 1) {
        clock.advance(1_000);
        all.sweep(clock.now());
      }
      for (let count = 0; count < 5; count += 1) all.down(B, 'connection_closed');
      all.up(B);
      return told.at(-1);
    };
    expect([upAfter(59_000), upAfter(60_000)]).toEqual(['up', 'held 1000']);
  });

  it('leaves no timer behind after `stop`', () => {
    const { all, clock, flap } = damper();
    flap(3);
    all.up(B);
    all.stop();
    expect(clock.pending).toBe(0);
  });
});
