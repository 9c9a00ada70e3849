// Tests `plumpos join` and `plumpos leave` in a throwaway overlay of this machine's root.

import test from 'ava';
import { OLD_NAMES } from '#runtime/common/model/old-names.ts';
import { HEAD_BUILD, labelled } from '../../helpers/tools/head-build.ts';
import { inOwnRoot } from '../../helpers/tools/own-root.ts';

/** Prepares a build directory with the programs of a head, and records the state of the PC before it joins. */
const BUILT = `${HEAD_BUILD}
build /tmp/built
mkdir -p /usr/local/bin
echo mine >/usr/local/bin/migrate
cd /tmp/built
plumpos key new --file other.key 2>/dev/null
pc >/tmp/before
`;

test('a PC joins from a checkout with --key, for all users under any umask, and overwrites no existing command', async (t) => {
  const { code, out, err } = await inOwnRoot(`${BUILT}
completions=/usr/local/share/bash-completion/completions
mkdir -p $completions && echo mine >$completions/mps
pc >/tmp/before
umask 077
"$checkout/plumpos" join --key other.key
cmp other.key /var/lib/plumpos/secret
stat -c 'mode %a %n' /run/plumpos /usr/lib/plumpos /usr/lib/plumpos/bin /usr/lib/plumpos/agent.cjs /var/lib/plumpos /var/lib/plumpos/secret
setpriv --reuid 65534 --regid 65534 --clear-groups test -w /run/plumpos/agent.sock && echo 'open yes'
echo "migrate $(cat /usr/local/bin/migrate)"
echo "plumpos $(readlink /usr/local/bin/plumpos)"
setpriv --reuid 65534 --regid 65534 --clear-groups bash -c "source $completions/runon && complete -p runon" >/dev/null && echo 'completes runon'
ls $completions | sed 's/^/completion /'
echo "completion of mps is $(cat $completions/mps)"
echo "man $(head -n 1 /usr/local/share/man/man1/plumpos.1)"
plumpos join --key other.key || echo "again $?"
plumpos leave --json
pc | diff /tmp/before - && echo 'left nothing'`);
  t.is(code, 0, err);
  t.regex(out, /^joined as pc: no other member yet$/m);
  t.deepEqual(labelled(out, 'mode'), [
    '755 /run/plumpos',
    '755 /usr/lib/plumpos',
    '755 /usr/lib/plumpos/bin',
    '644 /usr/lib/plumpos/agent.cjs',
    '700 /var/lib/plumpos',
    '600 /var/lib/plumpos/secret',
  ]);
  t.deepEqual(labelled(out, 'open'), ['yes']);
  t.deepEqual(labelled(out, 'migrate'), ['mine']);
  t.deepEqual(labelled(out, 'plumpos'), ['/usr/lib/plumpos/bin/plumpos']);
  t.deepEqual(labelled(out, 'completes'), ['runon']);
  t.deepEqual(labelled(out, 'completion'), [
    ...['plumpos', ...OLD_NAMES].filter((name) => name !== 'migrate').toSorted(),
    'of mps is mine',
  ]);
  t.regex(labelled(out, 'man')[0] ?? '', /^\.TH PLUMPOS 1 /);
  t.deepEqual(labelled(out, 'again'), ['75'], 'joining a second time is refused');
  t.regex(out, /^\{"left":true,"kind":"head"\}$/m);
  t.regex(out, /^left nothing$/m);
});

test('a join code is read from standard input, where no other user sees it', async (t) => {
  const { code, out, err } = await inOwnRoot(`${BUILT}
plumpos key show --file other.key 2>/dev/null | head -n 1 | plumpos join --code -
cmp other.key /var/lib/plumpos/secret && echo 'same yes'
plumpos leave`);
  t.is(code, 0, err);
  t.deepEqual(labelled(out, 'same'), ['yes']);
});

test('a PC without systemd rejoins after a power cycle with the key that it already has', async (t) => {
  const { code, out, err } = await inOwnRoot(`${BUILT}
plumpos join --key other.key
for pid in $(cat /run/plumpos/*.pid); do kill -s KILL -- -$pid; done
rm -r /run/plumpos
plumpos key new --file another.key 2>/dev/null
plumpos join --key another.key 2>&1 || echo "other $?"
plumpos join 2>&1 | sed 's/^/woken /'
plumpos leave
pc | diff /tmp/before - && echo 'left nothing'`);
  t.is(code, 0, err);
  t.regex(out, /a member already, of a cluster with another key/);
  t.deepEqual(labelled(out, 'other'), ['75']);
  t.deepEqual(labelled(out, 'woken').slice(0, 2), [
    'this machine is a member already: its agent is started again',
    'joined as pc: no other member yet',
  ]);
  t.regex(out, /^left nothing$/m);
});

/** A fake systemctl that starts and stops the agent. Stopping fails while /tmp/broken exists. */
const SYSTEMD = `mkdir -p /run/systemd/system
cat >/usr/bin/systemctl <<'END'
#!/bin/sh
case "$*" in
  *plumpos-sleep*) ;;
  start*) /usr/lib/plumpos/bin/node /usr/lib/plumpos/agent.cjs >/dev/null 2>&1 </dev/null & echo $! >/tmp/pid ;;
  disable*)
    if [ -e /tmp/broken ]; then echo 'Job for plumpos.service timed out' >&2; exit 1; fi
    kill "$(cat /tmp/pid)" ;;
esac
END
chmod 755 /usr/bin/systemctl
`;

test('a leave that fails halfway reports it, keeps its state and completes when it is run again', async (t) => {
  const { code, out, err } = await inOwnRoot(`${BUILT}${SYSTEMD}
plumpos join --key other.key
touch /tmp/broken
plumpos leave 2>&1 | sed 's/^/first /'
ls -d /etc/systemd/system/plumpos.service /usr/lib/plumpos/agent.cjs /var/lib/plumpos/installed.json
rm /tmp/broken
plumpos leave
pc | diff /tmp/before - && echo 'left nothing'`);
  t.is(code, 0, err);
  t.regex(
    labelled(out, 'first').join('\n'),
    /the agent could not be stopped: .*timed out.*\n.*'sudo \S*plumpos leave' again/,
  );
  t.regex(out, /^left: everything the join put on this machine is gone$/m);
  t.regex(out, /^left nothing$/m);
});

test('under SELinux, a join and an upgrade restore the labels before the agent starts', async (t) => {
  const { code, out, err } = await inOwnRoot(`${BUILT}
cat >/usr/local/bin/restorecon <<'END'
#!/bin/sh
if grep -qs plumpos "/proc/$(cat /run/plumpos/agent.pid || echo none)/cmdline"; then agent=runs; else agent=waits; fi
echo "labelled $(cat /usr/lib/plumpos/tools.cjs) $agent $*" >>/tmp/labelled
END
chmod 755 /usr/local/bin/restorecon
plumpos join --key other.key && plumpos leave
mkdir -p /sys/fs/selinux && touch /sys/fs/selinux/enforce
plumpos join --key other.key
build /tmp/newer && cd /tmp/newer && plumpos join
cat /tmp/labelled`);
  t.is(code, 0, err);
  t.deepEqual(
    labelled(out, 'labelled'),
    ['/tmp/built', '/tmp/newer'].map(
      (tree) => `${tree} waits -R /usr/lib/plumpos /var/lib/plumpos /run/plumpos /var/spool/plumpos`,
    ),
  );
  t.regex(err, /not tested with SELinux/);
});

test('join creates a key only when it is asked for a new cluster, and never beside an existing one', async (t) => {
  const { code, out, err } = await inOwnRoot(`${BUILT}
plumpos join </dev/null || echo "without $?"
cp other.key cluster.key
plumpos join --new-cluster || echo "beside $?"
pc | diff /tmp/before - && echo 'changed nothing'
rm cluster.key
plumpos join --new-cluster
plumpos key show | cmp -s - other.key || echo "key $(plumpos key show | wc -l)"
plumpos leave`);
  t.is(code, 0, err);
  t.regex(out, /^without 78\nbeside 78\nchanged nothing\njoined as pc.*\nkey 1$/m);
  t.regex(err, /start a cluster with --new-cluster[^]*is the key of a cluster already[^]*plumpos key write/);
});
