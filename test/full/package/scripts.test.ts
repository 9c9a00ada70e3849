// The package's maintainer scripts respect what the PC's owner has chosen, starting from the files of commit daa67a7.
import test from 'ava';
import { HEAD_BUILD, labelled } from '../../helpers/tools/head-build.ts';
import { inOwnRoot } from '../../helpers/tools/own-root.ts';

/** A stand-in for systemd, whose state is in /tmp/enabled and /tmp/active. /tmp/calls lists each start and stop. */
const SYSTEMD = `mkdir -p /run/systemd/system
cat >/usr/bin/systemctl <<'END'
#!/bin/sh
unit=/etc/systemd/system/plumpos.service
case "$1" in start | stop) echo "$1" >>/tmp/calls ;; esac
case "$*" in
  *plumpos-sleep*) ;;
  *UnitFileState*) if [ -L $unit ]; then echo masked; elif [ -e /tmp/enabled ]; then echo enabled; else echo disabled; fi ;;
  *ActiveState*) cat /tmp/active 2>/dev/null || echo inactive ;;
  *Result*) cat /tmp/result ;;
  is-active*) [ -e /tmp/active ] ;;
  enable*) [ ! -L $unit ] && touch /tmp/enabled ;;
  start*) [ ! -L $unit ] && echo active >/tmp/active ;;
  stop*) rm -f /tmp/active ;;
  disable*--now*) rm -f /tmp/enabled /tmp/active ;;
  disable*) rm -f /tmp/enabled ;;
esac
END
printf '#!/bin/sh\\n' >/usr/bin/dpkg-query
chmod 755 /usr/bin/systemctl /usr/bin/dpkg-query
`;

/** An enabled and active head that has the package. `show` prints the state of its service. */
const HEAD = `${HEAD_BUILD}${SYSTEMD}
old=$checkout/test/fixtures/head-daa67a7 unit=/etc/systemd/system/plumpos.service
rm -f /usr/sbin/policy-rc.d
mkdir -p /etc/systemd/system /usr/share/plumpos && touch /usr/share/plumpos/package-hook.cjs
build /tmp/old && cp -r /tmp/tree/plumpos /usr/lib/plumpos
cp -r "$old/state" /var/lib/plumpos && rm /var/lib/plumpos/jobs/*.json
for file in "$old"/units/*; do
  "$node" --disable-warning=ExperimentalWarning --input-type=module -e "
    const { writeUnit } = await import('$checkout/node-runtime/tools/head/unit-file.ts');
    writeUnit('/etc/systemd/system/\${file##*/}', fs.readFileSync('$file', 'utf8'));"
done
systemctl enable && systemctl start && rm /tmp/calls
hook() { "$node" --disable-warning=ExperimentalWarning "$checkout/node-runtime/package-hook.ts" "$1" 2>&1; }
upgrade() { hook preinst; hook postinst; }
show() { echo "service $(systemctl show UnitFileState) $(systemctl show ActiveState)"; }
`;

async function run(script: string): Promise<string> {
  const { code, out, err } = await inOwnRoot(script);
  if (code !== 0) throw new Error(`the script ended with status ${code}:\n${out}\n${err}`);
  return out;
}

test('an upgrade leaves a stopped service stopped, and a disabled one that runs is restarted', async (t) => {
  const out = await run(`${HEAD}
systemctl stop; upgrade; show
systemctl disable; systemctl start; upgrade; show
echo "new $(grep -c max-semi-space-size $unit)"`);
  t.deepEqual(labelled(out, 'service'), ['enabled inactive', 'disabled active']);
  t.deepEqual(labelled(out, 'new'), ['1'], "a release's own unit is replaced");
});

test('an upgrade starts a service that has crashed, but not one whose stop has timed out', async (t) => {
  const out = await run(`${HEAD}
for result in exit-code timeout; do echo failed >/tmp/active; echo $result >/tmp/result; upgrade; show; done`);
  t.deepEqual(labelled(out, 'service'), ['enabled active', 'enabled inactive']);
});

test('a disabled service stays off after a removal and a new installation, until plumpos join', async (t) => {
  const out = await run(`${HEAD}
systemctl disable --now; hook prerm; hook postinst; show
plumpos join --wait 1 >&2 || true; show`);
  t.deepEqual(labelled(out, 'service'), ['disabled inactive', 'enabled active']);
});

test('an upgrade keeps a mask and an edited unit', async (t) => {
  const out = await run(`${HEAD}
systemctl stop; ln -sf /dev/null $unit; echo CPUQuota=50% >>/etc/systemd/system/plumpos.slice
upgrade; show
echo "edit $(tail -n 1 /etc/systemd/system/plumpos.slice)"`);
  t.deepEqual([labelled(out, 'service'), labelled(out, 'edit')], [['masked inactive'], ['CPUQuota=50%']]);
  t.deepEqual(labelled(out, 'keeping'), ['/etc/systemd/system/plumpos.slice, which has been edited']);
});

test('an upgrade that is repeated after an interruption starts the service that it has stopped', async (t) => {
  t.deepEqual(labelled(await run(`${HEAD}hook preinst; upgrade; show`), 'service'), ['enabled active']);
});

test('the package neither starts nor stops the service if policy-rc.d forbids it', async (t) => {
  const out = await run(`${HEAD}
printf '#!/bin/sh\\nexit 101\\n' >/usr/sbin/policy-rc.d && chmod 755 /usr/sbin/policy-rc.d
upgrade; hook prerm; show
[ -e $unit ] || [ -e /tmp/calls ] || echo 'removed without a call'`);
  t.deepEqual(labelled(out, 'service'), ['disabled active']);
  t.regex(out, /forbids the package to stop.*\n.*forbids the package to start[\s\S]*^removed without a call$/m);
});

test('a purge deletes the checkpoints on a disk of their own, and nothing else that is mounted', async (t) => {
  const out = await run(`set -e
state=/var/lib/plumpos
mkdir -p $state/checkpoints $state/jobs "$state/a bind" /var/lib/kept && touch $state/secret $state/jobs/.a /var/lib/kept/file
ln -s /var/lib/kept $state/link
mount -t tmpfs disk $state/checkpoints && mount --bind /var/lib/kept "$state/a bind"
cd $state/checkpoints && mkdir lost+found
touch 0a0b0c0d-1000.json 0a0b0c0d-1000.json.new 0a0b0c0d-00112233aabbccdd-1.pages 0a0b0c0d-00112233aabbccdd-1.images notes.json
sh "$checkout/builder/debian/postrm" purge
cd $state && find . -mindepth 1 | LC_ALL=C sort`);
  const left = ['a bind', 'a bind/file', 'checkpoints', 'checkpoints/lost+found', 'checkpoints/notes.json'];
  t.is(out, left.map((file) => `./${file}`).join('\n'));
});

test('a purge deletes the key behind a link, and says so if the disk of the checkpoints is read-only', async (t) => {
  const out = await run(`set -e
state=/var/lib/moved
mkdir -p $state/checkpoints && touch $state/secret && ln -s $state /var/lib/plumpos
mount -t tmpfs disk $state/checkpoints && touch $state/checkpoints/0a0b0c0d-1000.json
mount -o remount,ro $state/checkpoints
sh "$checkout/builder/debian/postrm" purge 2>&1
echo "left $(ls $state)"`);
  t.regex(out, /checkpoints stay in .*\n.*other files in \/var\/lib\/moved stay/);
  t.deepEqual(labelled(out, 'left'), ['checkpoints']);
});
