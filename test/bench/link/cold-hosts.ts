// Counts the bytes that home sends when all hosts need the same files at once.
import type { Head } from '../heads-lab.ts';
import { compare } from '../comparison.ts';
import { type HomeLink, SETTLE_MS } from './home-link.ts';

const INPUT_MB = 100;
const COMPILE = `sh -c 'gcc -O2 -c unit.c -o "$0" && cksum <"$0"' "$(mktemp -p .)"`;

/** The link stays unlimited, because six copies of the input would take four minutes. */
export async function measureInput(link: HomeLink, runs: number): Promise<void> {
  const { heads } = link;
  const sum = await link.atHome(`head -c ${INPUT_MB}MB /dev/urandom >input && cksum input`);
  await heads.lab.pause(SETTLE_MS);
  await compare(runs, {
    what: 'Two jobs on each of six cold hosts read one random input on an unlimited link, against its size',
    unit: 'MB from home',
    goal: '≤ 160 MB',
    ours: () => coldMB(link, [...heads.hosts, ...heads.hosts], 'cksum input', sum),
    peer: async () => INPUT_MB,
  });
  await link.atHome('rm input');
}

export async function measureCompiler(link: HomeLink, runs: number): Promise<void> {
  const { hosts } = link.heads;
  const sum = await link.atHome(COMPILE);
  await using _slow = await link.slowDown();
  await compare(runs, {
    what: 'gcc on six cold hosts, against one',
    unit: 'MB from home',
    goal: '≤ 30 MB',
    ours: () => coldMB(link, hosts, COMPILE, sum),
    peer: () => coldMB(link, hosts.slice(0, 1), COMPILE, sum),
  });
}

async function coldMB(link: HomeLink, hosts: readonly Head[], command: string, expected: string): Promise<number> {
  await link.heads.coolDown();
  return await link.sentMB(() => link.runOn(hosts, command, expected));
}
