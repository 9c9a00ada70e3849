// A head and a node run a release. The head is upgraded, keeps its user's work, and reboots the node.
import path from 'node:path';
import test from 'ava';
import { finalFolder } from '../builder/boots.ts';
import { LabUnderTest, nativeOr } from '../lab/lab.ts';
import { userShell } from '../lab/user-shell.ts';
import { releasedBuild } from './released-head.ts';

const lab = new LabUnderTest();
const sh = userShell(lab, 'work');
const root = (script: string) => lab.on('head', 'sh', '-ec', script);

/** The command reads something that the release has stored, and must print the pattern. */
type Reader = readonly [command: string, pattern: RegExp];

const WORK = `set -e
plumpos sweeps wait $(plumpos batch --detach -k --only n1 echo seed ::: 1 2)
sbatch -QW -J solver -w n1 --wrap 'exit 3' || :
plumpos batch --results results echo seed ::: 2
plumpos mounts --add /srv
mkdir -p ~/.config/plumpos; echo /srv >~/.config/plumpos/safe-directories`;
const READERS: readonly Reader[] = [
  ['plumpos sweeps output 1', /^seed 1\nseed 2$/],
  ['cat results/1/2/stdout', /^seed 2$/],
  ['sacct -nXP -o jobid,jobname,state,exitcode,nodelist,start,end', /^2\|solver\|FAILED\|3:0\|n1\|/],
  ['plumpos history ended --csv | head -n 5 | cut -d , -f 1-12', /echo seed 2/],
  ['plumpos mounts --json', /\/srv/],
  ['cd /srv; plumpos batch --dry-run echo {2} ::: a,b', /^echo b$/],
];
const OF_ROOT = 'plumpos key show; grep -o 10.77.0.1 /var/lib/plumpos/peers.json | sort -u';

/** What only this release can store, and what the upgraded head must be able to do with it. */
interface More {
  readonly work: string;
  readonly readers: readonly Reader[];
  readonly afterwards: readonly Reader[];
  readonly nextNumber: number;
}

export function testRoomUpgradeFrom(commit: string, more: More): void {
  const readers = [...READERS, ...more.readers];
  const readAll = () => Promise.all([...readers.map(([command]) => sh(command)), root(OF_ROOT)]);

  test.after.always(() => lab[Symbol.asyncDispose]());

  test('an upgraded head has what the release has stored, and reboots a node of that release', async (t) => {
    const iso = path.join(await releasedBuild(commit), 'plumpos.iso');
    await lab.ok('up', '1', '--head', '--iso', iso, ...nativeOr('--memory', 'head=1536'));
    await root(`plumpos join --peer 10.77.0.1
    echo '{"batch": {"colsep": ","}}' >/srv/plumpos.config.json; chown bob /srv/plumpos.config.json`);
    await sh(WORK);
    await sh.until('plumpos history ended --csv | wc -l; plumpos ps --json', '5\n[]');
    await sh(`set -e\n${more.work}`);
    const stored = await readAll();
    for (const [index, [command, pattern]] of readers.entries()) t.regex(stored[index], pattern, command);

    await lab.ok('copy', path.join(finalFolder, 'head.tar.zst'), 'head:/root/head.tar.zst');
    await root('mkdir /root/new; cd /root/new; tar -xf ../head.tar.zst; plumpos/bin/plumpos join');
    await lab.settle('head', ['head alive', 'n1 incompatible']);
    t.deepEqual(await readAll(), stored);
    t.is(await sh("sbatch --parsable -W -d afternotok:2 --wrap 'srun true'"), `${more.nextNumber}`);
    for (const [command, pattern] of more.afterwards) t.regex(await sh(command), pattern, command);

    t.is(await root('plumpos reboot --all'), 'n1: reboots');
    // A machine of the lab stays off after a reboot.
    await lab.until(
      () => lab.list(),
      (machines) => machines.some(({ name, state }) => name === 'n1' && state === 'off'),
    );
    await sh('scancel --me');
    t.is(await root('plumpos leave >/dev/null 2>&1; find /usr/local /etc/profile.d -lname "*plumpos*"'), '');
  });
}
