// A system file that home replaces stays usable for as long as a host has it open or mapped.
import test from 'ava';
import { HomefsRig } from '../../../helpers/jobs/homefs-rig.ts';

const rig = await HomefsRig.open();
await rig.asRoot('mkdir system; mount -t tmpfs -o mode=755 system system; cd home; seq 9000 | xargs mkdir');
const { port } = await rig.addHost({ usr: 'system', work: 'home' });
test.after.always(() => rig[Symbol.asyncDispose]());

/** Uses more directories than a server keeps open. */
const WALK = "for number in range(1, 9001): os.access(f'work/{number}/missing', os.F_OK)";
const MAP = `fd = os.open('usr/app/lib', os.O_RDONLY)
memory = mmap.mmap(fd, 0, prot=mmap.PROT_READ)
os.closerange(fd, fd + 2)`;
const READ = 'print(memory[-3:].decode())';
const REPLACE = 'echo new >app/next; mv app/next app/lib';

test.beforeEach(async () => {
  await rig.asRoot(`rm -rf system/* home/ready home/go; mkdir system/app; cd system/app
    truncate -s 8M lib; printf old >>lib; cp /bin/bash program`);
  await rig.sh('stat -f usr; ls usr/app; head -c 1 usr/app/lib; stat usr/app/lib');
});

/** Runs two parts of a Python program on the host, with root's upgrade at home between them. */
async function acrossUpgrade(before: readonly string[], upgrade: string, after: string): Promise<string> {
  const job = rig.sh(`python3 -c "import mmap, os, subprocess, time
${before.join('\n')}
open('home/ready', 'w').close()
while not os.path.exists('home/go'): time.sleep(0.02)
os.statvfs('usr')
${after}"; : >home/ready`);
  await rig.asRoot(`until [ -e home/ready ]; do sleep 0.02; done; cd system; ${upgrade}; : >../home/go`);
  return await job;
}

test.serial('a mapped library stays readable when home replaces it, and frees its space afterwards', async (t) => {
  t.is(await acrossUpgrade([MAP, WALK], REPLACE, READ), 'old\n');
  await rig.asRoot('rm -r system/app');
  const isEmpty = 'until [ $(stat -f -c %b usr) = $(stat -f -c %f usr) ]; do sleep 0.1; done; echo empty';
  t.is(await rig.sh(`timeout 60 sh -c '${isEmpty}'`), 'empty\n');
});

test.serial('a library that was last read long before its open stays readable', async (t) => {
  t.is(await acrossUpgrade([WALK, MAP], REPLACE, READ), 'old\n');
});

test.serial('a library stays readable on a host that has rested', async (t) => {
  await rig.sh('stat -f usr');
  await rig.asRoot(`./homefs rest ${port}; ./homefs wake ${port}`);
  t.is(await acrossUpgrade([MAP, WALK], REPLACE, READ), 'old\n');
});

test.serial('an open directory and its library stay usable when home replaces the directory', async (t) => {
  const before = ["directory = os.open('usr/app', os.O_RDONLY)", MAP, WALK];
  const after = `${READ}; print(*sorted(os.listdir(directory)))`;
  t.is(await acrossUpgrade(before, 'mv app old; mkdir app', after), 'old\nlib program\n');
});

test.serial('a running program goes on when home removes it', async (t) => {
  const before = ["child = subprocess.Popen('usr/app/program', stdin=subprocess.PIPE)", WALK];
  const after = "child.communicate(b'cmp /proc/\\$\\$/exe /bin/bash && echo same')";
  t.is(await acrossUpgrade(before, 'rm -r app', after), 'same\n');
});
