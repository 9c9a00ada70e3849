import test from 'ava';
import { PlumpError } from '#runtime/common/base/errors.ts';
import { ENTRY_FIELDS, type LoadMessage, OFFER } from '#runtime/common/model/member/load-message.ts';
import { decodeLoad, encodeLoad, type HandleBook } from '#runtime/policy/balance/wire/datagram.ts';
import { BalanceRoom, jobFacts } from '../helpers/policy/balance-room.ts';
import { startFuzz } from '../helpers/common/fuzz.ts';

const INPUTS = 120_000;
const book: HandleBook = {
  idOf: (member) => BigInt(member),
  handleOf: (id) => (id < 4n ? Number(id) : undefined),
};
const entries = Int32Array.from(
  [
    [1, 5, 0, 100, 10_000, 1, 512, 0, 0, 0, 0, 0],
    [2, 5, 900, 300, 10_000, 8, 512, 0, 4, 4, 160, 160],
  ].flat(),
);
const own = entries.subarray(0, ENTRY_FIELDS);
const seeds: readonly Buffer[] = (
  [
    { kind: 'push', entries },
    {
      kind: 'queue',
      seq: 5,
      jobs: 2,
      weight: 200,
      memoryMB: 16,
      isReserved: true,
      upTo: 4,
      holds: false,
      entries: own,
    },
    { kind: 'pull', entries },
    { kind: 'ask', seq: 5, reason: 'load', jobs: 2, weight: 100, memoryMB: 16, mean: 300, entries: own },
    { kind: 'grant', seq: OFFER + 1, jobs: 3, promised: 0, entries: own },
    { kind: 'grant', seq: 1, jobs: 3, promised: 0, entries: own },
    { kind: 'release', seq: 5, jobs: 1, entries: own },
  ] satisfies LoadMessage[]
).map((message) => encodeLoad(message, book));

test('malformed load datagrams are rejected or harmless, and never crash the balancer', (t) => {
  const fuzz = startFuzz();
  t.log(`PLUMPOS_SEED=${fuzz.seed}, ${INPUTS} inputs`);
  const cluster = new BalanceRoom(4);
  for (let id = 0; id < 6; id++) cluster.at(0).jobs.push(jobFacts(id));
  let accepted = 0;
  for (let i = 0; i < INPUTS; i++) {
    const bytes = i % 4 === 0 ? fuzz.bytes(fuzz.below(1300)) : fuzz.mutate(seeds[i % seeds.length] as Buffer);
    try {
      const message = decodeLoad(bytes, 1, book);
      accepted++;
      cluster.at(0).balancer.receive(1, message);
    } catch (error) {
      if (!(error instanceof PlumpError) || error.code !== 'PLUMP_PROTOCOL')
        throw new Error(`seed ${fuzz.seed}, input ${i}: ${bytes.toString('hex')}`, { cause: error });
    }
    if (i % 1000 === 0) cluster.clock.pass(100);
  }
  cluster.clock.pass(30_000);
  t.log(`${accepted} datagrams were accepted`);
  t.true(accepted > 1000 && accepted < INPUTS);
  t.is(
    cluster.counts().reduce((sum, count) => sum + count, 0),
    6,
    'no datagram causes the loss of a job',
  );
});
