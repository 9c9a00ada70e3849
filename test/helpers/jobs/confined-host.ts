// Tests the default rules and the guarantee of `plumpos confine` as root of a node, with a client that speaks the protocol itself.
import { mkdtempDisposable } from 'node:fs/promises';
import os from 'node:os';
import path from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { killAgent } from '../lab/agents.ts';
import type { LabUnderTest } from '../lab/lab.ts';
import { userShell } from '../lab/user-shell.ts';
import { compileC } from '../system/compile-c.ts';

const ROOT = path.resolve(import.meta.dirname, '../../..');
const PREPARE = `plumpos confine --off; mkdir -p .git ../private/empty ../private/inner; echo secret >../private/key; echo 1 >input
echo '{}' >plumpos.config.json
python3 -c 'import os; [os.setxattr(f, "user.note", b"x") for f in ("../private/key", "plumpos.config.json")]'`;
const STATE = `stat -c '%n %s %a %h %y %z' ../private ../private/* * .git; cat ../private/key plumpos.config.json`;
/** The client cannot continue after another process has used its connection, and its jobs end with it. */
const probeOf = (outside: string, settings: string) => `for pid in $(pidof homefs); do
  set -- $(tr '\\0' ' ' </proc/$pid/cmdline); [ "$2" = connect ] || continue
  kill -STOP $pid; /run/raw-client $pid $4 /home/alice/room/project /home/alice/${outside} /home/alice/${settings} 2>&1; kill -KILL $pid
done`;

/** With the flag 8, the server only returns the attributes. STATE shows that it has changed none. */
const DONE = `done open in the project\nflags 0\nflags 8\n${'done truncate\ndone chmod\ndone utime\n'.repeat(2)}flags 16`;
const READ_THROUGH_MOUNT =
  'for at in /run/plumpos/files/*/*/; do cat $at/home/alice/room/private/key $at/alice/room/private/key; done';
const SLEEPER = "plumpos run --detach --on n1 sh -c 'cat input; exec sleep 1000' </dev/null";

function stepsIn(lab: LabUnderTest) {
  const sh = userShell(lab, 'room/project');
  const untilSleeping = async () => {
    await sh.until("plumpos ps | grep -c ' n1 .*running'", '1');
    await lab.until(
      () => lab.exec('n1', ['pidof', 'sleep']),
      ({ status }) => status === 0,
    );
  };
  const start = async () => {
    const pid = await sh(SLEEPER);
    await untilSleeping();
    return pid;
  };
  /** A signal makes the node rest at once. */
  const startAndKill = async () => {
    await sh(`plumpos kill ${await start()}`);
    await sh.until('plumpos ps --json', '[]');
  };
  /** Returns what the server has not refused. */
  const probe = async (outside = 'room/private', settings = 'room/project/plumpos.config.json') => {
    const output = await lab.on('n1', 'sh', '-c', probeOf(outside, settings));
    // A resumed job starts again from its checkpoint.
    await sh.until("cd; plumpos ps | awk 'NR > 1 { print $1 }' | xargs -r plumpos kill -9; plumpos ps --json", '[]');
    return output.replace(/^refused.*\n?/gm, '').trim();
  };
  const expectProbe = async (t: ExecutionContext, expected = DONE) => {
    const before = await sh(STATE);
    t.is(await probe(), expected);
    t.is(await sh(STATE), before);
  };
  return { sh, untilSleeping, start, startAndKill, probe, expectProbe };
}

export function testConfinedHost(lab: LabUnderTest): void {
  const { sh, start, probe, expectProbe } = stepsIn(lab);

  test.serial(
    'the client of this test reads and changes the ordinary files of a user who is not confined',
    async (t) => {
      await using directory = await mkdtempDisposable(path.join(os.tmpdir(), 'plumpos-raw-'));
      const program = path.join(directory.path, 'raw-client');
      const options = { cwd: ROOT, flags: ['-Inode-runtime'], isStatic: true };
      await compileC(program, ['test/fixtures/homefs/raw-client.c'], options);
      await lab.ok('copy', program, 'n1:/run/raw-client');
      await sh(PREPARE);
      await start();
      const output = await probe();
      await sh(`rm -rf ../private .git ./*\n${PREPARE}`);
      for (const title of [
        'open',
        'read again',
        'seek',
        'copy into the project',
        'move its directory',
        'opendir',
        'getxattr',
        'chmod',
        'create',
        'unlink',
        'plant a link',
      ])
        t.regex(output, new RegExp(`^done ${title}$`, 'm'));
    },
  );

  for (const [how, directory, mode] of [
    ['name', '.password-store', 644],
    ['mode', '.config/raw', 600],
  ])
    test.serial(`root of a node cannot read, link, rename or change a file that its ${how} closes`, async (t) => {
      const files = `~/${directory}/key ~/${directory}/inner/key ~/.rawrc`;
      const state = `stat -c '%n %s %a %h %y %z' ${files}; cat ${files} input`;
      await sh(
        `mkdir -p ~/${directory}/empty ~/${directory}/inner; echo secret | tee ${files}; chmod ${mode} ${files}; chmod 644 ~/.rawrc`,
      );
      const before = await sh(state);
      await start();
      const done = (await probe(directory, '.rawrc')).replace(
        /^flags 8\n(?:done (?:opendir|readdir|truncate|chmod|utime)\n)*/m,
        '',
      );
      t.is(await sh(state), before);
      await sh(`rm -rf ~/${directory} ~/.rawrc .git ./*\n${PREPARE}`);
      const elsewhere = 'open in the project|move .git|plant a link|opendir';
      const beside = mode === 600 ? '|readdir|create|tmpfile|mknod|mkdir|symlink|rmdir' : '';
      t.is(done.replace(new RegExp(`^(?:flags \\d+|done (?:${elsewhere}${beside}))$`, 'gm'), '').trim(), '');
    });

  test.serial('when confine returns, an idle node has neither its connection nor its cache', async (t) => {
    const readKey = async () => (await lab.exec('n1', ['sh', '-c', READ_THROUGH_MOUNT])).stdout;
    await sh('plumpos run --on n1 cat ../private/key');
    t.regex(await readKey(), /secret/);
    await sh('plumpos confine .');
    t.is(await readKey(), '');
    await expectProbe(t, '');
  });

  test.serial('root of a node reaches nothing outside of the list', async (t) => {
    await start();
    await expectProbe(t);
  });
}

/** It continues where {@link testConfinedHost} has ended. */
export function testConfinedHostLater(lab: LabUnderTest): void {
  const { sh, untilSleeping, start, startAndKill, expectProbe } = stepsIn(lab);

  test.serial('a node gains nothing from a job that was at home', async (t) => {
    const pid = await start();
    await sh(`plumpos migrate ${pid} home; plumpos migrate ${pid} n1`);
    await expectProbe(t);
  });

  test.serial('a resumed job stays confined, also after --off', async (t) => {
    const id = JSON.parse(await sh(`plumpos checkpoint --stop --json ${await start()}`)).id;
    await sh(`plumpos confine --off; setsid plumpos resume --on n1 ${id} </dev/null >/dev/null 2>&1 &`);
    await untilSleeping();
    await expectProbe(t);
    await sh('plumpos confine .');
  });

  test.serial('a resting node has no access, and is confined again when it wakes', async (t) => {
    await startAndKill();
    await expectProbe(t, 'no access');
    await startAndKill();
    await start();
    await expectProbe(t);
  });

  test.serial("a restart of home's agent changes nothing for running and new jobs", async (t) => {
    await start();
    await lab.on('head', 'sh', '-c', killAgent(true));
    await untilSleeping();
    await expectProbe(t);
    await start();
    await expectProbe(t);
  });
}
