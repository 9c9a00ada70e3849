// Real jobs with mounts that their user may not enter, and with files that home has under two mounts.
import test from 'ava';
import { HomeRig } from '../../../helpers/jobs/home-room.ts';

const rig = await HomeRig.open({}, undefined, { homefs: true });
test.after.always(() => rig[Symbol.asyncDispose]());

async function output(script: string, uid?: number): Promise<string> {
  return String((await rig.sh(`exec 2>&1; ${script}`, uid === undefined ? {} : { uid })).stdout);
}

/** Runs the setup as root and the script as the user, in a new tmpfs that has the file a/file and the directory b. */
async function inNewDisk(setup: string, script: string): Promise<string> {
  const disk = 'mkdir -p disk; mount -t tmpfs -o mode=777 disk disk; cd disk; mount --make-private .';
  const problems = await output(`set -e; ${disk}; umask 0; mkdir a b; echo data >a/file; ${setup}`, 0);
  const result = await output(`cd disk; ${script}`);
  return problems + result + (await output('umount -Rl disk', 0));
}

for (const [where, variable] of [
  ['at home', 'WITHOUT_HOMEFS=1'],
  ['on homefs', ''],
] as const)
  test.serial(`a job ${where} cannot get underneath a mount that its user may not enter`, async (t) => {
    const setup = 'mkdir b/c; for at in a b/c; do mount -t tmpfs -o mode=700 closed $at; done; chmod 700 b';
    const job = 'ls a; cat a/file; touch a/new && echo written; echo done';
    t.is(await inNewDisk(setup, `${variable} plumpos run -- sh -c '${job}' 2>/dev/null`), 'done\n');
  });

for (const [what, setup, from, to] of [
  ['a directory', 'mount --bind a b', 'a/file', 'b/file'],
  ['a file', ': >b/file; mount --bind a/file b/file', 'a/file', 'b/file'],
  ['a whole file system', 'mount -t tmpfs a a; echo data >a/file; mount --bind a b', 'a/file', 'b/file'],
  ['a read-only directory', 'mount --bind -o ro a b', 'b/file', 'a/file'],
] as const)
  test.serial(`cp recognises one file through a bind mount of ${what}`, async (t) => {
    t.is(
      await inNewDisk(setup, `plumpos run -- cp ${from} ${to}; cat a/file`),
      `cp: '${from}' and '${to}' are the same file\ndata\n`,
    );
  });

test.serial('a bind mount keeps its own flags', async (t) => {
  const script = `plumpos run -- sh -c 'for d in a b; do touch $d/new 2>/dev/null && echo $d; done'`;
  t.is(await inNewDisk('mount --bind -o ro a b', script), 'a\n');
  t.is(await inNewDisk('mount --bind a b; mount -o remount,bind,ro .', script), 'b\n');
});

for (const [what, setup] of [
  ['is in a closed directory', 'mkdir -m 700 closed; mv a closed; mount --bind closed/a b'],
  ['is covered by another mount', 'mount --bind a b; mount -t tmpfs cover a'],
  ['has a mount below it', ': >other; mount --bind a b; mount --bind other a/file'],
  ['was deleted', ': >b/file; mount --bind a/file b/file; rm a/file; echo new >a/file'],
] as const)
  test.serial(`a job can use a bind mount whose source ${what}`, async (t) => {
    t.is(await inNewDisk(setup, 'plumpos run -- cat b/file'), 'data\n');
  });

for (const [what, setup, change] of [
  ['renames', 'mount --bind a b', 'mv a c; mkdir a'],
  ['replaces', ': >b/file; mount --bind a/file b/file', 'echo new >new; mv -f new a/file'],
] as const)
  test.serial(`a running job keeps a bind mount when home ${what} its source`, async (t) => {
    const job =
      'cat b/file; touch waits; until [ -e go ]; do sleep 0.05; done; cat b/file; ls a >/dev/null; cat b/file';
    const script = `plumpos run -- sh -c '${job}' & until [ -e waits ]; do sleep 0.05; done; ${change}; touch go; wait`;
    t.is(await inNewDisk(setup, script), 'data\ndata\ndata\n');
  });
