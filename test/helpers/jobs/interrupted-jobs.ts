// Runs a job that is saved at one gate and interrupted at the next, for the tests of the undo.
import test from 'ava';
import { addHeadDisks, cutHeadPower } from '../lab/head-disks.ts';
import { labForJobs, untilAllCanMigrate } from '../lab/lab-fixtures.ts';
import { scriptFile, userShell } from '../lab/user-shell.ts';
import { until } from './unreached-cases.ts';

export const QUIET = '</dev/null >/dev/null 2>&1';
/** Lists the directory with everything that an undo restores. */
export const LISTING = `find . -mindepth 1 -printf '%p %y %m %l\\n' | sort; find . -type f -exec md5sum {} + | sort -k 2`;
let count = 0;

/** The gates are in a cache, which no undo touches and which a power cut empties. */
export async function newPlace(lab) {
  const name = `job${count++}`;
  const sh = userShell(lab, `disk/${name}`);
  const gates = `/home/alice/gates/__pycache__/${name}`;
  await sh(`mkdir -p ${gates}`);
  const reach = (gate) =>
    sh(
      `${until(`[ -e ${gates}/${gate}.at -o -s ${gates}/status ]`)}; [ -e ${gates}/${gate}.at ] || ! cat ${gates}/errors`,
    );
  const open = (gate) => sh(`mkdir -p ${gates}; touch ${gates}/${gate}.go`);
  /** `status` gets the command's status. Returns its PID. */
  const start = (command) =>
    sh(`mkdir -p ${gates}; rm -f ${gates}/status ${gates}/pid
      (${command} </dev/null & echo $! >${gates}/pid; wait $!; echo $? >${gates}/status) </dev/null >/dev/null 2>${gates}/errors &
      ${until(`[ -s ${gates}/pid ]`)}; cat ${gates}/pid`);
  const status = async () => Number(await sh(`${until(`[ -s ${gates}/status ]`)}; cat ${gates}/status`));
  const save = async (pid, option = '') => JSON.parse(await sh(`plumpos checkpoint --json ${option} ${pid}`)).id;
  const kill = async (pid) => {
    await sh(`kill -KILL ${pid}`);
    await sh.until('plumpos ps --json', '[]');
  };
  return { sh, name, gates, reach, open, start, status, save, kill };
}

/** Runs `before` in a job, saves it, and runs `after`. The job then waits at the gate `b`, which only a resume passes. */
export async function savedJob(t, lab, { setUp = '', before = '', after, options = '--on n1', redirect = '' }) {
  const place = await newPlace(lab);
  const { sh, name, gates, reach, open, start, save } = place;
  const gate = (name) => `: >${gates}/${name}.at; until [ -e ${gates}/${name}.go ]; do sleep 0.1; done`;
  await sh(
    `${scriptFile(`../${name}.sh`, ['#!/bin/bash -e', before, gate('a'), after, gate('b')].join('\n'))}${setUp}`,
  );
  const pid = await start(`plumpos run --now ${options} ../${name}.sh ${redirect}`);
  await reach('a');
  const id = await save(pid);
  t.teardown(() =>
    sh.try(`touch ${gates}/b.go; timeout 20 tail -s 0.1 --pid=${pid} -f /dev/null; plumpos checkpoint --remove ${id}`),
  );
  await open('a');
  await reach('b');
  const resume = (more = '') =>
    sh.try(`mkdir -p ${gates}; touch ${gates}/a.go ${gates}/b.go; plumpos resume ${more} ${id}`);
  return { ...place, id, pid, resume, kill: () => place.kill(pid), listing: () => sh(LISTING) };
}

/** Like `labForJobs`, with disks that lose their unflushed data in {@link cutPower}. */
export function labForRepeats() {
  const lab = labForJobs();
  test.serial('the head has disks', async (t) => {
    await addHeadDisks(lab, '300M');
    await untilAllCanMigrate(lab);
    t.is(await userShell(lab, 'disk')('stat -fc %T .'), 'ext2/ext3');
  });
  return lab;
}

export async function cutPower(lab) {
  await cutHeadPower(lab);
  await untilAllCanMigrate(lab);
}

/** Makes home give up the job's host. */
export async function loseHost(lab, pid, meanwhile = async () => {}) {
  const sh = userShell(lab, '.');
  const { host } = JSON.parse(await sh('plumpos ps --json')).find((job) => `${job.pid}` === `${pid}`);
  await lab.ok('cut', host);
  await meanwhile();
  await sh.until(`plumpos forget ${pid} >/dev/null 2>&1 && echo lost`, 'lost');
  await lab.ok('mend');
  await lab.settle('head', ['head alive', 'n1 alive', 'n2 alive']);
}
