// Joins with the real programs of a head on a machine whose /usr is read-only.
import test from 'ava';
import { finalFolder } from '../../helpers/builder/boots.ts';
import { labelled } from '../../helpers/tools/head-build.ts';
import { inOwnRoot } from '../../helpers/tools/own-root.ts';

/** The stand-in agent keeps the test off this machine's network. Node.js and the other programs are the real ones. */
const UNPACKED = `set -e
mkdir /tmp/release && cd /tmp/release
"$node" -e 'process.stdin.pipe(require("zlib").createZstdDecompress()).pipe(process.stdout)' <'${finalFolder}/head.tar.zst' | tar -x
cp "$checkout/test/fixtures/told-agent.cjs" plumpos/agent.cjs
printf '#!/bin/sh\\nexec sleep 1000\\n' >plumpos/bin/relay
mount --bind /usr /usr && mount -o remount,bind,ro /usr
unset LD_LIBRARY_PATH
`;

test('with a read-only /usr the programs run from /var/opt, and leave removes them', async (t) => {
  const { code, out, err } = await inOwnRoot(`${UNPACKED}
plumpos/bin/plumpos join --new-cluster
plumpos/bin/plumpos join || echo "again $?"
cd /; rm -r /tmp/release
. /etc/profile.d/plumpos.sh; unset -f plumpos
echo "command $(readlink -f "$(command -v plumpos)")"
for program in bin/criu criu-newer/criu bin/nft; do /var/opt/plumpos/$program --version >/dev/null && echo "runs $program"; done
plumpos leave
ls -d /var/opt/plumpos* /etc/profile.d/plumpos.sh 2>/dev/null || echo 'left nothing'`);
  t.is(code, 0, err);
  t.regex(out, /^joined as pc/m);
  t.deepEqual(labelled(out, 'again'), ['75']);
  t.deepEqual(labelled(out, 'command'), ['/var/opt/plumpos/bin/plumpos']);
  t.deepEqual(labelled(out, 'runs'), ['bin/criu', 'criu-newer/criu', 'bin/nft']);
  t.regex(out, /join put on this machine is gone\nleft nothing$/);
});
