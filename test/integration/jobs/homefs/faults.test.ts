// homefs loses nothing over a bad link, reports what it cannot save, and gives a host no more than the user has.
import { once } from 'node:events';
import { readdirSync, statSync } from 'node:fs';
import { setTimeout as wait } from 'node:timers/promises';
import test from 'ava';
import { HomefsRig } from '../../../helpers/jobs/homefs-rig.ts';

const rig = await HomefsRig.open();
test.after.always(() => rig[Symbol.asyncDispose]());

test.serial('no request is lost or runs twice while the connection keeps breaking', async (t) => {
  const { link } = await rig.addHost({ broken: 'home' });
  link.breaksAfter = 700_001;
  const script = `for i in {1..40}; do mkdir broken/d$i; seq $i 20000 | tee -a home/expected >>broken/log; done
    cmp home/expected home/log && cmp home/expected broken/log && echo same`;
  t.is(await rig.sh(script), 'same\n');
  t.true(link.connections > 5);
});

test.serial('a cut link only blocks calls, and the host then sees what has changed meanwhile', async (t) => {
  const { link } = await rig.addHost({ cut: 'home' });
  await rig.sh('echo 1 >cut/f; stat cut/f');
  link.setCut(true);
  const blocked = rig.sh('echo 123 >home/f; echo written >cut/g; stat -f cut >/dev/null; stat -c %s cut/f; cat home/g');
  t.is(await Promise.race([blocked, wait(1500, 'blocked')]), 'blocked');
  link.setCut(false);
  t.is(await blocked, '4\nwritten\n');
});

test.serial('a stopped server only blocks calls, and ignores the connections that its client gave up', async (t) => {
  const { server, link } = await rig.addHost({ held: 'home' });
  server.kill('SIGSTOP');
  const blocked = rig.sh('echo written >held/h; cat home/h');
  for (const before = link.connections; link.connections < before + 3; await wait(250)) {
    link.setCut(true);
    link.setCut(false);
  }
  server.kill('SIGCONT');
  t.is(await blocked, 'written\n');
});

test.serial("killing the server frees the host's locks and stops its writes", async (t) => {
  const { server, client } = await rig.addHost({ fenced: 'home' });
  const job = rig.sh("flock fenced/lock sh -c 'while echo line; do sleep 0.01; done >>fenced/lines'");
  t.is(await rig.sh('until [ -s home/lines ]; do sleep 0.05; done; flock -n home/lock true || echo held'), 'held\n');
  server.kill('SIGKILL');
  await once(server, 'exit');
  const script = 'cp home/lines home/before; flock -n home/lock echo free; sleep 0.5; cmp home/lines home/before';
  t.is(await rig.sh(script), 'free\n');
  await job;
  t.is(client.exitCode ?? (await once(client, 'exit'))[0], 1, 'the client ends, which releases the tasks');
});

test.serial('a write that a full disk refuses late fails its close, and other files are not affected', async (t) => {
  await rig.asRoot('mkdir small; mount -t tmpfs -o size=64k,uid=1000 small small');
  await rig.addHost({ full: 'small' });
  const script = `exec 3>full/other; echo kept >&3; dd if=/dev/zero of=full/big bs=100k count=1 status=none; echo $?
    echo more >&3; sync full/other; cat small/other`;
  t.regex(await rig.sh(script), /^dd: closing .*big': No space left on device\n1\nkept\nmore\n$/);
});

test.serial("a host gets only the user's rights, and no device or other mount", async (t) => {
  await rig.asRoot(`mkdir home/private home/below; echo secret | tee home/secret >home/private/f; chmod 700 home/private home/secret
    mknod -m 666 home/zero c 1 5; mount -t proc proc home/below`);
  const { server } = await rig.addHost({ rights: 'home' });
  // Root on the host passes the client's own check.
  const refusals = await rig.asRoot(
    'cd rights; ! cat secret private/f zero; ! mknod null c 1 3; ! chown 0 .; ls below',
  );
  t.deepEqual(
    refusals.match(/: [^:]*$/gm)?.map((text) => text.slice(2).trim()),
    [...Array(3).fill('Permission denied'), ...Array(2).fill('Operation not permitted')],
  );
  t.regex(await rig.asRoot('! setpriv --reuid 1001 ls rights'), /Permission denied/);
  t.is(statSync(`/proc/${server.pid}/mem`).uid, 0, 'the user cannot trace the server');
  await rig.asRoot('umount home/below');
});

test.serial('the server refuses /dev, proc and sysfs at any path', async (t) => {
  await rig.asRoot('mkdir hidden; mount --bind /dev hidden');
  for (const volume of ['/proc', '/sys', '/dev', 'hidden'])
    await t.throwsAsync(rig.addHost({ refused: volume }), {
      message: new RegExp(`${volume} is not served: it (is not|belongs)`),
    });
});

test.serial(
  'the server bounds its descriptors, and finds the files again after their directory is renamed',
  async (t) => {
    await rig.sh('mkdir -p home/many/{1..30}; cd home/many; for d in *; do (cd $d; touch {1..100}); done');
    const { server } = await rig.addHost({ many: 'home' });
    const script = 'cd many/many; find . -empty | wc -l; mv ../../home/{many,renamed}; find . -empty | wc -l; cat 1/1';
    t.is(await rig.sh(script), '3000\n3000\n');
    t.true(readdirSync(`/proc/${server.pid}/fd`).length < 1200);
  },
);

test.serial('changes are not missed when there are more than inotify can queue', async (t) => {
  const { server } = await rig.addHost({ flood: 'home' });
  await rig.sh('echo 1 | tee flood/grown flood/removed flood/x flood/y; stat flood/{grown,removed}');
  server.kill('SIGSTOP');
  await rig.sh(`exec 3>>home/x 4>>home/y; for i in $(seq $(cat /proc/sys/fs/inotify/max_queued_events)); do echo >&3; echo >&4; done
    echo 123 >home/grown; rm home/removed`);
  server.kill('SIGCONT');
  t.is(
    await rig.sh('stat -f flood >/dev/null; stat -c %s flood/grown; [ -e flood/removed ] || echo gone'),
    '4\ngone\n',
  );
});
