import { expect, test } from 'vitest';
import { headlinesOf } from '../../../src/console/problems/headlines.ts';
import { shortNames } from '../../../src/console/problems/mesh.ts';
import { A, B, C } from './stand-in.ts';

const names = shortNames([A, B, C]);
const item = { type: 'node.down', about: C, text: `node down: ${C} (connection_closed)`, times: 1 };

test('the console merges the same event, reported by several nodes at about the same time, into one headline', () => {
  const news = [
    { ...item, node: B, at: 90_000 },
    { ...item, node: A, at: 89_500 },
    // At another time, it is a separate loss.
    { ...item, node: A, at: 20_000 },
  ];
  expect(headlinesOf(news, names)).toEqual([
    { type: 'node.down', text: 'c is down', at: 90_000, nodes: ['a', 'b'], times: 1 },
    { type: 'node.down', text: 'c is down', at: 20_000, nodes: ['a'], times: 1 },
  ]);
});

test('the headline for a refused handshake names who was refused, and why', () => {
  const refused = { node: A, at: 1, type: 'peer.refused', about: null, times: 1 };
  const texts = [
    'inbound handshake with an unknown node at 10.0.0.9:5 refused (auth): the proof is wrong',
    `outbound handshake with ${C} at 10.0.0.3:4369 refused (cluster_name): another \`clusterName\``,
  ];
  const news = texts.map((text) => ({ ...refused, text }));
  expect(headlinesOf(news, names).map(({ text }) => text)).toEqual([
    'A program at 10.0.0.9 was refused: the proof is wrong',
    'a was refused at 10.0.0.3:4369: another clusterName',
  ]);
});

test('a headline says "has left" for a graceful shutdown, and replaces node ids with short names', () => {
  const left = { ...item, node: A, at: 2, text: `node down: ${C} (graceful_shutdown)` };
  const other = { ...item, type: 'link.fault', node: A, at: 1, text: `the link to ${C} is broken` };
  expect(headlinesOf([left, other], names).map(({ text }) => text)).toEqual([
    ...['c has left', 'the link to c is broken'],
  ]);
});

test('a headline truncates a long entity key, so that the rest of the message stays visible', () => {
  const text = `entity ${'k'.repeat(1_000)} stands still`;
  const news = { node: A, type: 'entity.halted', about: null, text, at: 1, times: 1 };
  expect(headlinesOf([news], new Map())[0]?.text).toBe(`entity ${'k'.repeat(80)}... stands still`);
});

test('several entities that halt together get one headline, with their number', () => {
  const halted = (key: string) => {
    return {
      node: A,
      type: 'entity.halted',
      about: key,
      text: `entity ${key} is halted`,
      at: 1,
      times: 1,
    };
  };
  expect(headlinesOf(['c', 'b', 'a'].map(halted), names)).toMatchObject([
    { text: 'entity c is halted', times: 3 },
  ]);
});

/** The reports of two nodes that lose c every six seconds, newest first. */
function outages(count: number) {
  const types = Array.from({ length: count }, () => [
    'peer.suspect',
    'node.down',
    'node.up',
  ]).flat();
  return types
    .flatMap((type, index) => [A, B].map((node) => ({ ...item, type, node, at: index * 2_000 })))
    .reverse();
}

test('a series of outages gets one headline, with the latest state and the number of outages', () => {
  expect(headlinesOf(outages(7), names)).toMatchObject([
    { text: 'c is connected again, after at least 7 outages', at: 40_000, nodes: ['a', 'b'] },
  ]);
  const texts = (from: number, count: number) =>
    headlinesOf(outages(count).slice(from), names).map(({ text }) => text);
  expect(texts(0, 1)).toEqual(['c is connected again, after 1 outage']);
  expect(texts(2, 7)).toEqual(['c is down (at least 7 outages)']);
  expect(texts(2, 1)).toEqual(['c is down']);
});

test('a node that leaves and returns has no outage in its headlines', () => {
  const left = { ...item, node: A, at: 1, text: `node down: ${C} (graceful_shutdown)` };
  const news = [{ ...item, type: 'node.up', node: A, at: 2 }, left];
  expect(headlinesOf(news, names).map(({ text }) => text)).toEqual([
    'c is connected',
    'c has left',
  ]);
});

test('a node that has not lost the peer is not listed as a reporter of its outages', () => {
  const up = { ...item, type: 'node.up', node: B, at: 0 };
  const news = [...outages(2).filter(({ node }) => node === A), up];
  expect(headlinesOf(news, names)).toMatchObject([
    { text: 'c is connected again, after at least 2 outages', nodes: ['a'] },
    { text: 'c is connected', nodes: ['b'] },
  ]);
});
