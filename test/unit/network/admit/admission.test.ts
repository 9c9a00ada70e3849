// Tests both sides of an admission together, with the real key exchange and datagrams passed in memory.
import { randomBytes } from 'node:crypto';
import test from 'ava';
import { admitBooted, admitByCode, invitedNodes } from '#runtime/network/admit/hand-over.ts';
import { newKeyPair } from '#runtime/network/admit/key-exchange.ts';
import type { FoundNode, LanClient } from '#runtime/network/admit/lan-client.ts';
import {
  decodeReply,
  decodeRequest,
  encodeReply,
  encodeRequest,
  type Waiting,
} from '#runtime/network/admit/messages.ts';
import { parseShortCode } from '#runtime/network/admit/short-code.ts';
import { WaitingNode } from '#runtime/network/admit/waiting-node.ts';
import { VirtualClock } from '../../../helpers/common/virtual-clock.ts';

const SECRET = randomBytes(32);
const MAC = '52:54:00:00:00:01';

/** One waiting node on a LAN that delivers every request twice. */
function room(bootServer?: string) {
  const clock = new VirtualClock();
  const joined: string[] = [];
  const wire: string[] = [];
  const join = async (secret: Uint8Array) => void joined.push(Buffer.from(secret).toString('hex'));
  const node = new WaitingNode({ name: () => 'n1', macs: () => [MAC], bootServer, join, clock });
  const deliver = async (bytes: Buffer) => {
    const request = decodeRequest(bytes);
    const reply = request && (await node.answer(request));
    wire.push(bytes.toString(), JSON.stringify(reply));
    return reply && decodeReply(encodeReply(reply));
  };
  const lan: Pick<LanClient, 'exchange'> = {
    async exchange(_node, request, accept) {
      const [, reply] = await Promise.all([deliver(encodeRequest(request)), deliver(encodeRequest(request))]);
      return reply && accept(reply);
    },
  };
  const found = async (): Promise<FoundNode> => ({
    ...((await deliver(encodeRequest({ type: 'who' }))) as Waiting),
    address: '10.0.0.1',
  });
  const admit = async (code: string) => admitByCode(lan, [await found()], parseShortCode(code), SECRET);
  return { node, clock, joined, wire, lan, found, admit };
}

const mistyped = (code: string) => code.slice(0, -1) + (code.endsWith('A') ? 'B' : 'A');

test('the right code gives the node the secret once, and neither is on the wire', async (t) => {
  const { node, joined, wire, admit } = room();
  t.is((await admit(node.code)).name, 'n1');
  t.deepEqual(joined, [SECRET.toString('hex')]);
  for (const hidden of [SECRET.toString('hex'), node.code.slice(4), node.code.slice(4).replace('-', '')])
    t.false(wire.join().includes(hidden));
});

test('a wrong code gives the node nothing, and the third attempt can still succeed', async (t) => {
  const { node, joined, wire, admit } = room();
  for (let i = 0; i < 2; i++)
    await t.throwsAsync(admit(mistyped(node.code)), { code: 'PLUMP_KEY', message: /code is wrong for n1/ });
  t.notRegex(wire.join(), /sealed/);
  t.deepEqual(joined, []);
  await admit(node.code);
  t.is(joined.length, 1);
});

test('after three wrong attempts the code is void, and the node shows a new one', async (t) => {
  const { node, clock, joined, admit } = room();
  const first = node.code;
  for (let i = 0; i < 3; i++) await t.throwsAsync(admit(mistyped(first)));
  await t.throwsAsync(admit(first), { message: 'n1 has had three attempts at this code' });
  await clock.passGently(30_000);
  t.not(node.code, first);
  await t.throwsAsync(admit(first), { code: 'PLUMP_KEY' });
  t.deepEqual(joined, []);
  await admit(node.code);
  t.is(joined.length, 1);
});

test("a node that copies another's public tag gets no secret, and many such nodes get no attempt", async (t) => {
  const [genuine, impostor] = [room(), room()];
  const code = parseShortCode(genuine.node.code);
  const forged = { ...(await impostor.found()), tag: code.tag };
  await t.throwsAsync(admitByCode(impostor.lan, [forged], code, SECRET), { code: 'PLUMP_KEY' });
  t.notRegex(impostor.wire.join(), /sealed/);
  const sent = impostor.wire.length;
  await t.throwsAsync(admitByCode(impostor.lan, Array(4).fill(forged), code, SECRET), { message: /4 nodes claim/ });
  t.is(impostor.wire.length, sent);
});

test('without a code, a node accepts only the server that booted it', async (t) => {
  const [server, stranger] = [newKeyPair(), newKeyPair()];
  const { joined, lan, found } = room(server.public);
  const node = await found();
  await t.throwsAsync(admitBooted(lan, node, stranger, SECRET), { code: 'PLUMP_UNREACHABLE' });
  t.deepEqual(joined, []);
  await admitBooted(lan, node, server, SECRET);
  await t.throwsAsync(admitBooted(lan, node, server, randomBytes(32)));
  t.deepEqual(joined, [SECRET.toString('hex')]);
});

test('only nodes that this server booted are invited, and none of those that claim the same MAC address', async (t) => {
  const keys = newKeyPair();
  const [booted, twin, fromCd] = [
    await room(keys.public).found(),
    await room(keys.public).found(),
    await room().found(),
  ];
  t.deepEqual(invitedNodes([booted], { keys, macs: [MAC] }).invited, [booted]);
  t.deepEqual(invitedNodes([booted], { keys, macs: ['52:54:00:00:00:02'] }).invited, []);
  t.deepEqual(invitedNodes([booted], { keys: newKeyPair(), macs: [MAC] }).invited, []);
  t.deepEqual(invitedNodes([fromCd], { keys, macs: [MAC] }).invited, []);
  t.deepEqual(invitedNodes([booted, twin], { keys, macs: [MAC] }), { invited: [], disputed: [MAC] });
});

test('a code may be typed in any case, with spaces and look-alike letters', (t) => {
  for (const typed of ['k7q-3f0-1xa', 'K7Q 3FO lXA', ' K7Q3FoIXA\r', 'K7Q\u20133F0\u20131XA'])
    t.deepEqual(parseShortCode(typed), parseShortCode('K7Q-3F0-1XA'), typed);
  for (const typed of ['', 'K7Q-3F0', 'K7Q-3F0-1XU', 'K7Q-3F0-1XA-0'])
    t.throws(() => parseShortCode(typed), { code: 'PLUMP_USAGE' }, typed);
});

test('malformed and short datagrams are ignored', (t) => {
  t.is(decodeRequest(Buffer.from('{"type":"who"}')), undefined);
  for (const text of ['', 'null', '[]', '{"type":"constructor"}', '{"type":"who","more":1}', '{"type":"start"}'])
    t.is(decodeRequest(Buffer.from(text.padEnd(900))), undefined, text);
});
