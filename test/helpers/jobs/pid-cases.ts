// Tests of the PIDs inside jobs, for a lab with a head, n1 and n2.
import test from 'ava';
import { migrate } from '../lab/jobs-room.ts';
import type { LabUnderTest } from '../lab/lab.ts';
import { scriptFile, userShell } from '../lab/user-shell.ts';

/** It has one lasting child. It answers the file `ask` with the PID of a new one, and creates no other. */
const FORKER = `#!/usr/bin/perl
my $lasting = fork or sleep;
until (-e 'end') {
  select undef, undef, undef, 0.1;
  next unless unlink 'ask';
  my $child = fork or exit;
  waitpid $child, 0;
  open my $file, '>', 'new'; print $file $child; close $file;
  rename 'new', 'answer';
}
kill 9, $lasting;`;

/** Starts the program in the background. @param launcher the words before its name */
export async function startForker(lab: LabUnderTest, directory: string, launcher: string) {
  const sh = userShell(lab, directory);
  const pid = Number(await sh(`${scriptFile('forker', FORKER)}setsid ${launcher} ./forker >/dev/null 2>&1 & echo $!`));
  const ask = `touch ask; timeout 200 sh -c 'until [ -e answer ]; do sleep 0.1; done'; cat answer; rm answer`;
  return {
    pid,
    sh,
    nextPid: async () => Number(await sh(ask)),
    async moveTo(member: string) {
      const { status, stderr } = await migrate(lab, pid, member);
      if (status !== 0) throw new Error(stderr);
    },
    async [Symbol.asyncDispose]() {
      await sh.until('touch end; plumpos ps --json', '[]');
    },
  };
}

/** The smallest difference between two of the PIDs. */
export function smallestGap(pids: readonly number[]): number {
  const sorted = pids.toSorted((a, b) => a - b);
  return Math.min(...sorted.slice(1).map((pid, index) => pid - (sorted[index] ?? 0)));
}

/** Runs a batch whose jobs have three children each, and returns the PIDs of all four processes of each job. */
export async function pidsOfBatch(lab: LabUnderTest, jobs: number, options = ''): Promise<number[]> {
  const job = scriptFile('job', '#!/bin/sh\necho $$; for i in 1 2 3; do : & echo $!; done; wait');
  const output = await userShell(lab, 'pids')(`${job}seq ${jobs} | plumpos batch ${options} ./job`);
  return output.split('\n').map(Number);
}

export function testPidRanges(lab: LabUnderTest, jobs: number): void {
  test.serial(`${jobs} jobs with three children each show no PID twice`, async (t) => {
    t.is(new Set(await pidsOfBatch(lab, jobs)).size, 4 * jobs);
  });

  test.serial('a captured process gets a PID range, and its counter continues after each move', async (t) => {
    await using job = await startForker(lab, 'pids-captured', '');
    const plain = await job.nextPid();
    await job.moveTo('n1');
    const first = await job.nextPid();
    t.true(smallestGap([0, plain, first]) > 100, `${plain} before and ${first} after the capture`);
    await job.moveTo('head');
    t.is(await job.nextPid(), first + 1);
  });
}
