// A host gets no more than the user has at home, and takes none of her inotify watches.
import { readdirSync } from 'node:fs';
import { setTimeout as wait } from 'node:timers/promises';
import test from 'ava';
import { readText } from '#runtime/system/linux/files/read-text.ts';
import { HomefsRig, type Host } from '../../../helpers/jobs/homefs-rig.ts';

/** The server may close a file's descriptor meanwhile, which then reads as empty. */
function watchesOf({ server }: Host): number {
  const directory = `/proc/${server.pid}/fdinfo`;
  const texts = readdirSync(directory).map((fd) => readText(`${directory}/${fd}`));
  return texts.join('').match(/^inotify wd:/gm)?.length ?? 0;
}

test.serial('a host can neither read nor write underneath a mount, until home has unmounted it', async (t) => {
  await using rig = await HomefsRig.open();
  await rig.sh('mkdir -p home/top/{early,late}; echo old | tee home/top/{early/f,late/f,file}; sleep 3');
  await rig.asRoot('mount -t tmpfs -o mode=700 x home/top/early; mount --bind /etc/shadow home/top/file');
  await rig.addHost({ host: 'home' });
  await rig.sh('cat host/top/late/f; ls host/top/late; mv home/top home/moved');
  await rig.asRoot('mount -t tmpfs -o mode=700 x home/moved/late');
  const script = `stat -f host >/dev/null; cd host/moved; exec 2>/dev/null
    cat early/f late/f file; ls -A early; ls -A late; touch early/new late/new; echo new >file; ln file link; echo *`;
  t.is(await rig.sh(script), 'early file late\n');
  const overlay =
    'mkdir empty over; mount -t overlay -o lowerdir=host:empty overlay over; stat over/moved/file; umount over';
  await t.notThrowsAsync(rig.asRoot(overlay), 'a trial restore can reach the mount point');
  await rig.asRoot('umount home/moved/*');
  t.is(
    await rig.sh('stat -f host >/dev/null; cd host/moved; cat file */*; echo */*'),
    'old\nold\nold\nearly/f late/f\n',
  );
});

for (const [level, expected] of [
  [0, 'written\ntarget\n'],
  [1, 'Permission denied\nPermission denied\n'],
] as const)
  test.serial(`a host treats another user's file and link in /tmp as fs.protected_*=${level} asks`, async (t) => {
    await using rig = await HomefsRig.open();
    for (const kind of ['regular', 'symlinks']) await rig.pretend(`fs/protected_${kind}`, level);
    await rig.asRoot(`mkdir -m 1777 home/tmp; cd home/tmp; echo target >../target; : >file; chmod 666 file
      ln -s ../target link; chown -h 1001 file link`);
    await rig.addHost({ host: 'home' });
    const script = 'cd host/tmp; echo own >own; { echo written >file; cat file link; } 2>&1 | sed "s/.*: //"';
    t.is(await rig.sh(script), expected);
  });

test.serial('a server has a quarter of the limit of watches, and a large find does not keep them', async (t) => {
  await using rig = await HomefsRig.open();
  await rig.pretend('fs/inotify/max_user_watches', 2048);
  await rig.sh('mkdir home/many; touch home/many/{1..1000} home/later');
  const hosts: Host[] = [];
  for (const name of ['a', 'b', 'c']) {
    hosts.push(await rig.addHost({ [name]: 'home' }));
    t.is(await rig.sh(`stat -f ${name} >/dev/null; find ${name}/many -empty | wc -l`), '1000\n');
  }
  t.deepEqual(hosts.map(watchesOf), [512, 512, 512]);
  // The host would keep the attributes of an unwatched file for a second.
  await rig.sh('stat a/later');
  await wait(1200);
  const [{ link }] = hosts as [Host];
  link.requests = [];
  await rig.sh('stat -c %s a/later');
  t.deepEqual(link.requests, []);
  t.is(await rig.sh('rm home/many/1; echo 1 >home/many/2; stat -f a >/dev/null; du -b a/many/[12]'), '2\ta/many/2\n');
});

test.serial('each of 50 hosts has watches for all of its files', async (t) => {
  t.timeout(600_000);
  await using rig = await HomefsRig.open();
  // These are the limits of a head with 8 GB.
  await rig.pretend('fs/inotify/max_user_watches', 65_536);
  await rig.pretend('fs/inotify/max_user_instances', 128);
  await rig.sh('mkdir home/many; touch home/many/{1..600}');
  const hosts: Host[] = [];
  for (let number = 0; number < 50; number++) hosts.push(await rig.addHost({ [`host${number}`]: 'home' }));
  t.regex(await rig.sh('for host in host*; do stat -c %s $host/many/{1..600}; done | uniq -c'), /^ *30000 0\n$/);
  t.deepEqual(new Set(hosts.map(watchesOf)), new Set([602]));
  t.is(await rig.sh('echo 1 >home/many/7; stat -f host* >/dev/null; stat -c %s host*/many/7 | uniq'), '2\n');
});
