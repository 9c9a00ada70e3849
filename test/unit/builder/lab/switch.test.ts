// Tests the lab's virtual Ethernet switch, its fault injection and its packet capture.

import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import net from 'node:net';
import os from 'node:os';
import path from 'node:path';
import test from 'ava';
import { encodeEthernet, EthernetReader } from '#builder/lab/switch/ethernet-stream.ts';
import { startCapture } from '#builder/lab/switch/capture.ts';
import { openPort } from '#builder/lab/switch/switch-socket.ts';
import { Switch } from '#builder/lab/switch/switch.ts';
import { systemClock } from '#runtime/common/base/clock.ts';
import { VirtualClock } from '../../../helpers/common/virtual-clock.ts';

/** Builds a frame between numbered stations. 255 is the broadcast address. */
function frame(to: number, from: number, text: string): Buffer {
  const mac = (n: number) => (n === 255 ? Buffer.alloc(6, 255) : Buffer.from([2, 0, 0, 0, 0, n]));
  return Buffer.concat([mac(to), mac(from), Buffer.from([0x88, 0xb5]), Buffer.from(text)]);
}

const textOf = (bytes: Buffer) => bytes.subarray(14).toString();

/** Builds a switch with machines a, b and c (stations 1, 2 and 3), which record the frames that they receive. */
function network(random = () => 0.5) {
  const clock = new VirtualClock();
  const ethernet = new Switch({ clock, random });
  const machine = (owner: string) => {
    const received: string[] = [];
    const sink = { waiting: 0, send: (bytes: Buffer) => void received.push(textOf(bytes)) };
    return { received, sink, port: ethernet.plug(owner, sink) };
  };
  const all = { a: machine('a'), b: machine('b'), c: machine('c') };
  const send = (from: 'a' | 'b' | 'c', to: number, text: string) =>
    ethernet.receive(all[from].port, frame(to, 'abc'.indexOf(from) + 1, text));
  return { clock, ethernet, ...all, send };
}

test('broadcasts reach all other ports, and frames to a learned address reach only its port', (t) => {
  const { a, b, c, send, ethernet } = network();
  send('a', 255, 'who is there');
  t.deepEqual([a.received, b.received, c.received], [[], ['who is there'], ['who is there']]);
  send('b', 1, 'me');
  t.deepEqual([a.received, c.received], [['me'], ['who is there']]);
  send('a', 3, 'unknown goes everywhere');
  t.deepEqual([b.received.at(-1), c.received.at(-1)], ['unknown goes everywhere', 'unknown goes everywhere']);
  ethernet.unplug(b.port);
  send('a', 2, 'gone');
  t.is(c.received.at(-1), 'gone', 'the addresses learned on an unplugged port are forgotten');
  t.not(b.received.at(-1), 'gone');
});

test('a cut port drops frames in both directions until it is restored', (t) => {
  const { a, b, c, send } = network();
  b.port.faults = { ...b.port.faults, cut: true };
  send('a', 255, 'one');
  send('b', 255, 'two');
  t.deepEqual([a.received, b.received, c.received], [[], [], ['one']]);
  b.port.faults = { ...b.port.faults, cut: false };
  send('b', 255, 'three');
  t.deepEqual([a.received, c.received], [['three'], ['one', 'three']]);
});

test('two machines cut from each other still reach the third', (t) => {
  const { a, b, c, send, ethernet } = network();
  ethernet.cutBetween('b', 'a');
  send('a', 255, 'one');
  send('b', 255, 'two');
  send('c', 255, 'three');
  t.deepEqual([a.received, b.received, c.received], [['three'], ['three'], ['one', 'two']]);
  ethernet.restorePairs();
  send('a', 2, 'again');
  t.is(b.received.at(-1), 'again');
});

test('frames can be dropped at random or delayed, and are dropped for a machine that does not read', (t) => {
  const rolls = [0.1, 0.9];
  const { b, c, send, clock } = network(() => rolls.shift() ?? 1);
  b.port.faults = { cut: false, loss: 0.5, delayMs: 0 };
  c.port.faults = { cut: false, loss: 0, delayMs: 20 };
  send('a', 255, 'one');
  send('a', 255, 'two');
  t.deepEqual([b.received, c.received], [['two'], []]);
  clock.pass(20);
  t.deepEqual(c.received, ['one', 'two']);
  Object.assign(b.sink, { waiting: 3e6 });
  send('a', 255, 'three');
  t.deepEqual(b.received, ['two']);
});

test('frames are decoded regardless of chunk boundaries, and an impossible length is an error', (t) => {
  const all = Buffer.concat([encodeEthernet(frame(1, 2, 'x'.repeat(1500))), encodeEthernet(frame(3, 4, 'y'))]);
  for (const step of [1, 7, 1000, 5000]) {
    const reader = new EthernetReader();
    const lengths: number[] = [];
    for (let at = 0; at < all.length; at += step)
      for (const one of reader.feed(all.subarray(at, at + step))) lengths.push(one.length);
    t.deepEqual(lengths, [1514, 15]);
  }
  t.throws(() => [...new EthernetReader().feed(Buffer.alloc(8, 255))], { message: /a frame of/ });
});

test('machines connect through sockets, faults survive a restart, and a capture records every frame', async (t) => {
  const directory = mkdtempSync(path.join(os.tmpdir(), 'plumpos-switch-'));
  t.teardown(() => rmSync(directory, { recursive: true }));
  const ethernet = new Switch({ clock: systemClock(), random: Math.random });
  await using one = await openPort(ethernet, 'a', path.join(directory, 'a'));
  await using two = await openPort(ethernet, 'b', path.join(directory, 'b'));
  const capture = await startCapture([ethernet], path.join(directory, 'x.pcap'));
  const plugIn = async (file: string) => {
    const socket = net.connect(file);
    await new Promise((resolve) => socket.once('connect', resolve));
    return socket;
  };
  const a = await plugIn(one.path);
  let b = await plugIn(two.path);
  const received = () =>
    new Promise<string>((resolve) => b.once('data', (data: Buffer) => resolve(textOf(data.subarray(4)))));
  const first = received();
  a.write(encodeEthernet(frame(255, 1, 'hello')));
  t.is(await first, 'hello'.padEnd(46, '\0'), 'a short frame is padded to 60 bytes');
  two.fault({ cut: true });
  b.destroy();
  b = await plugIn(two.path);
  const next = received();
  a.write(encodeEthernet(frame(255, 1, 'lost')));
  await new Promise((resolve) => setTimeout(resolve, 100));
  two.fault({ cut: false });
  a.write(encodeEthernet(frame(255, 1, 'back')));
  t.is(await next, 'back'.padEnd(46, '\0'));
  await capture[Symbol.asyncDispose]();
  const pcap = readFileSync(path.join(directory, 'x.pcap'));
  t.is(pcap.readUInt32LE(0), 0xa1b2c3d4);
  t.deepEqual(
    ['hello', 'lost', 'back'].map((word) => pcap.includes(word)),
    [true, true, true],
  );
  a.destroy();
  b.destroy();
});
