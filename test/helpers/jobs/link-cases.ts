// Tests of what the hosts fetch from home. They run in the part `link`, and again in the part `shipped`.
import test from 'ava';
import type { FileTraffic } from '#runtime/common/model/job/file-traffic.ts';
import type { LabUnderTest } from '../lab/lab.ts';
import { userShell } from '../lab/user-shell.ts';

export const INPUT_BYTES = 16e6;

const TRAFFIC = `python3 -c "
import socket
agent = socket.socket(socket.AF_UNIX); agent.connect('/run/plumpos/agent.sock')
agent.sendall(b'GET /v1/file-traffic HTTP/1.0\\r\\n\\r\\n')
print(agent.makefile().read().splitlines()[-1])"`;

/** Returns how much one of alice's counters grows during `work`. */
export async function growthOf(lab: LabUnderTest, counter: 'bytes' | 'roundTrips', work: () => Promise<unknown>) {
  const read = async () => (JSON.parse(await userShell(lab, '.')(TRAFFIC)) as FileTraffic)[counter];
  const before = await read();
  await work();
  return (await read()) - before;
}

/** A job that compares a file with its checksum at home. */
export function checkOn(node: string, file: string): string {
  return `[ "$(plumpos run --on ${node} cksum ${file})" = "$(cksum ${file})" ]`;
}

export function testPassedBlocks(lab: LabUnderTest): void {
  test.serial('home sends an input once for two hosts', async (t) => {
    const sh = userShell(lab, 'passed-blocks');
    const onBoth = (file: string) => sh(`${checkOn('n1', file)} & ${checkOn('n2', file)} && wait $!`);
    await sh(`head -c ${INPUT_BYTES} /dev/urandom >input; : >empty`);
    await onBoth('empty');
    const copies = (await growthOf(lab, 'bytes', () => onBoth('input'))) / INPUT_BYTES;
    t.log(copies);
    t.true(copies >= 1 && copies < 1.6, `${copies} copies`);
  });
}
