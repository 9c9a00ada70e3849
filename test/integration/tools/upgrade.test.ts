// `plumpos join` from a newer build upgrades a head, starting from the files that commit daa67a7 wrote.
import test from 'ava';
import { HEAD_BUILD, labelled } from '../../helpers/tools/head-build.ts';
import { inOwnRoot } from '../../helpers/tools/own-root.ts';

/**
 * A stand-in for systemd. When it gets the command named in /tmp/cut-at, it kills its caller, as a power cut would. It
 * fails the command named in /tmp/fail-at.
 */
const SYSTEMD = `mkdir -p /run/systemd/system
cat >/usr/bin/systemctl <<'END'
#!/bin/sh
if [ "$1" = "$(cat /tmp/cut-at 2>/dev/null)" ]; then rm /tmp/cut-at; kill -s KILL $PPID; exit 1; fi
if [ "$1" = "$(cat /tmp/fail-at 2>/dev/null)" ]; then rm /tmp/fail-at; echo 'Job timed out' >&2; exit 1; fi
case "$*" in
  is-active*) [ -e /tmp/pid ] ;;
  start*)
    [ ! -e /tmp/pid ] || exit 0
    mkdir -p /run/plumpos && touch /run/plumpos/run.sock
    cp /usr/lib/plumpos/tools.cjs /tmp/running
    /usr/lib/plumpos/bin/node /usr/lib/plumpos/agent.cjs >/dev/null 2>&1 </dev/null &
    echo $! >/tmp/pid
    until [ -S /run/plumpos/agent.sock ]; do sleep 0.1; done ;;
  'stop plumpos.service' | disable*)
    [ -e /tmp/pid ] || exit 0
    if [ -e /run/plumpos/run.sock ]; then touch /tmp/accepted-jobs-until-stop; fi
    kill -s KILL "$(cat /tmp/pid)"
    rm -rf /tmp/pid /tmp/answers /run/plumpos/agent.sock ;;
esac
END
chmod 755 /usr/bin/systemctl
`;

/** A running head of the old release, and a newer build in the working directory. */
const OLD_HEAD = `${HEAD_BUILD}${SYSTEMD}
old=$checkout/test/fixtures/head-daa67a7
mkdir -p /usr/local/bin /usr/local/share/man /etc/systemd/system /tmp/answers
pc >/tmp/before
build /tmp/old && cp -r /tmp/tree/plumpos /usr/lib/plumpos
build /tmp/new && cd /tmp/new
plumpos key new 2>/dev/null >&2
cp -r "$old/state" /var/lib/plumpos && cp cluster.key /var/lib/plumpos/secret
cp "$old"/units/* /etc/systemd/system
for link in $(sed 's/"folders".*//' "$old/state/installed.json" | grep -o '/usr/local[^"]*'); do
  mkdir -p "$(dirname "$link")" && ln -s /usr/lib/plumpos/bin/plumpos "$link"
done
cp "$old/api/status.json" /tmp/answers
systemctl start
rm /run/plumpos/release
kept() { (cd /var/lib/plumpos && sha256sum secret settings.json speed.json jobs/*); }
kept >/tmp/kept
report() {
  echo "installed $(cat /usr/lib/plumpos/tools.cjs)"
  echo "running $(cat /tmp/running)"
  kept | cmp - /tmp/kept && echo 'state kept'
}
try_join() { plumpos join "$@" 2>&1 && echo 'status 0' || echo "status $?"; }
`;

const LEAVE = `plumpos leave
pc | diff /tmp/before - && echo 'left nothing'`;

async function run(script: string): Promise<string> {
  const { code, out, err } = await inOwnRoot(script);
  if (code !== 0) throw new Error(`the script ended with status ${code}:\n${out}\n${err}`);
  return out;
}

/** The build in /usr/lib/plumpos, the build that was started last, and whether the state is unchanged. */
function reported(out: string): string[] {
  return ['installed', 'running', 'state'].flatMap((label) => labelled(out, label));
}

test('join from a newer build upgrades a head and keeps its key, name and settings', async (t) => {
  const out = await run(`${OLD_HEAD}
echo '# edited' >>/etc/systemd/system/plumpos.service
rm cluster.key
umask 077
try_join
report
echo "config $(cat /var/lib/plumpos/config.json)"
echo "edits $(grep -c edited /etc/systemd/system/plumpos.service)"
stat -c 'mode %a' /usr/lib/plumpos /usr/lib/plumpos/share/plumpos.1 /etc/systemd/system/plumpos.service
[ -e /tmp/accepted-jobs-until-stop ] || echo 'starts held'
try_join
${LEAVE}`);
  t.deepEqual(labelled(out, 'status'), ['0', '75'], 'the second join finds the same build');
  t.deepEqual(reported(out), ['/tmp/new', '/tmp/new', 'kept']);
  t.like(JSON.parse(labelled(out, 'config')[0] ?? ''), { hostname: 'pc' });
  t.deepEqual(labelled(out, 'edits'), ['0'], 'the units are those of the new build');
  t.deepEqual(labelled(out, 'mode'), ['755', '644', '644']);
  t.deepEqual(labelled(out, 'starts'), ['held']);
  t.regex(out, /^left nothing$/m);
});

test('an upgrade refuses while the head has jobs or guests, lists them and changes nothing', async (t) => {
  const guest = { home: 'ada', id: '0a0b0c0d', generation: 1, uid: 1000, state: 'running', command: 'render' };
  const out = await run(`${OLD_HEAD}
pc >/tmp/joined
cp "$old/api/jobs.json" /tmp/answers
try_join
rm /tmp/answers/jobs.json
echo '${JSON.stringify([{ ...guest, tasks: 1, memoryBytes: 0, cpuMs: 0 }])}' >/tmp/answers/guests.json
try_join
report
pc | diff /tmp/joined -`);
  t.deepEqual(labelled(out, 'status'), ['75', '75']);
  t.regex(out, /cannot upgrade this head while jobs run.*\n {2}job 4815 \(running on here\): sleep 600\n/);
  t.regex(out, /^ {2}guest 0a0b0c0d from ada: render$/m);
  t.deepEqual(reported(out), ['/tmp/old', '/tmp/old', 'kept']);
});

test('if the agent is down, the journal decides: a live job blocks the upgrade and a dead one does not', async (t) => {
  const out = await run(`${OLD_HEAD}
systemctl stop plumpos.service
sleep 1000 & deputy=$!
start=$(cut -d ' ' -f 22 /proc/$deputy/stat)
sed -i "s/\\"pid\\":4815,\\"start\\":\\"[0-9]*/\\"pid\\":$deputy,\\"start\\":\\"$start/" /var/lib/plumpos/jobs/*.json
kept >/tmp/kept
try_join
kill $deputy; wait $deputy || true
try_join
report`);
  t.deepEqual(labelled(out, 'status'), ['75', '0']);
  t.regex(out, /^ {2}job \d+: sleep 600$/m);
  t.deepEqual(reported(out), ['/tmp/new', '/tmp/new', 'kept']);
});

test('another key, a damaged archive or a concurrent upgrade leaves the old head running', async (t) => {
  const out = await run(`${OLD_HEAD}
pc >/tmp/joined
plumpos key new --file other.key 2>/dev/null >&2
try_join --key other.key
flock /var/lib/plumpos "$checkout/plumpos" join 2>&1 || true
truncate -s 200 final/head.tar.zst
try_join
report
pc | diff /tmp/joined -`);
  t.regex(out, /another key[\s\S]*another join is upgrading[\s\S]*head\.tar\.zst is damaged/);
  t.deepEqual(reported(out), ['/tmp/old', '/tmp/old', 'kept']);
});

for (const step of ['stop', 'start'])
  test(`a change of the key that a power cut interrupts at '${step}' is finished by the next one`, async (t) => {
    const out = await run(`${OLD_HEAD}
plumpos join >/dev/null 2>&1
plumpos key new --file other.key 2>/dev/null >&2
echo ${step} >/tmp/cut-at
try_join --new-key --key other.key
cmp -s other.key /var/lib/plumpos/secret && try_join --key other.key || try_join --new-key --key other.key
cmp other.key /var/lib/plumpos/secret && [ -e /tmp/pid ] && [ ! -e /var/lib/plumpos/upgrading ] && echo 'key new'
kept | grep -v secret | grep -cFf - /tmp/kept | sed 's/^/same /'; echo "same $(($(wc -l </tmp/kept) - 1))"`);
    t.deepEqual(labelled(out, 'status'), ['137', '0']);
    t.deepEqual(labelled(out, 'key'), ['new']);
    t.is(...labelled(out, 'same'));
  });

for (const [step, build] of [
  ['stop', '/tmp/old'],
  ['enable', '/tmp/new'],
] as const)
  test(`after a power cut at 'systemctl ${step}' the head boots, and join finishes the upgrade`, async (t) => {
    const out = await run(`${OLD_HEAD}
echo ${step} >/tmp/cut-at
try_join
systemctl stop plumpos.service
rm -r /run/plumpos
systemctl start
echo "booted $(cat /tmp/running)"
try_join
report
echo "trees $(echo /usr/lib/plumpos*)"
${LEAVE}`);
    t.deepEqual(labelled(out, 'status'), ['137', '0']);
    t.deepEqual(labelled(out, 'booted'), [build]);
    t.deepEqual(reported(out), ['/tmp/new', '/tmp/new', 'kept']);
    t.deepEqual(labelled(out, 'trees'), ['/usr/lib/plumpos']);
    t.regex(out, /^left nothing$/m);
  });

test('commands say once that an agent of another release needs a restart, and join restarts it when idle', async (t) => {
  const out = await run(`${OLD_HEAD}
mkdir -p /usr/share/plumpos && touch /usr/share/plumpos/package-hook.cjs
echo '# edited' >>/etc/systemd/system/plumpos.service
cd /tmp/old && cp ../new/cluster.key .
try() { plumpos "$@" 2>&1 && echo 'status 0' || echo "status $?"; }
try nodes
printf 6.0.0 >/run/plumpos/release
try batch echo ::: a b c
cp "$old/api/jobs.json" /tmp/answers
try_join
rm /tmp/answers/jobs.json
try_join
try ps
echo "edits $(grep -c edited /etc/systemd/system/plumpos.service)"`);
  t.deepEqual(labelled(out, 'status'), ['1', '1', '75', '0', '0']);
  t.is(out.match(/another release .* needs a restart.*\n {2}'sudo plumpos join' restarts it/g)?.length, 2);
  t.regex(out, /^ {2}job 4815 \(running on here\): sleep 600$/m);
  t.deepEqual(labelled(out, 'edits'), ['1']);
});

test('if the old agent cannot be stopped, it accepts jobs again and the error says how to go on', async (t) => {
  const out = await run(`${OLD_HEAD}
echo stop >/tmp/fail-at
try_join
report
ls /run/plumpos/run.sock`);
  t.regex(out, /the upgrade is not complete: .*Job timed out.*\n.*repeat this command/);
  t.deepEqual(reported(out), ['/tmp/old', '/tmp/old', 'kept']);
});

test('without systemd, an upgrade replaces the running agent and relay', async (t) => {
  const out = await run(`${HEAD_BUILD}
pc >/tmp/before
build /tmp/old && build /tmp/new && cd /tmp/old
plumpos key new && plumpos join
loops=$(cat /run/plumpos/*.pid)
cd /tmp/new && plumpos join
echo "installed $(cat /usr/lib/plumpos/tools.cjs)"
for pid in $loops; do if grep -qs plumpos /proc/$pid/cmdline; then echo "survivor $pid"; fi; done
${LEAVE}`);
  t.deepEqual(labelled(out, 'installed'), ['/tmp/new']);
  t.deepEqual(labelled(out, 'survivor'), []);
  t.regex(out, /^left nothing$/m);
});
