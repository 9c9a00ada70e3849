// The self-test gives CRIU a process with the namespaces of a job.
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { probeCriu } from '#runtime/system/criu/probe.ts';
import { folderWith } from '../../helpers/common/folder-with.ts';
import { nativePrograms } from '../../helpers/system/member-programs.ts';

/** Stands in for CRIU, and fails with a description of the process that it is to dump. */
const OBSERVER = `#!/bin/sh
pid=$(echo "$*" | sed 's/.*--tree=\\([0-9]*\\).*/\\1/')
for kind in net mnt; do
	[ /proc/$pid/ns/$kind -ef /proc/self/ns/$kind ] || found="$found own-$kind"
done
case "$*" in *"--external=net[$(stat -L -c %i /proc/$pid/ns/net)]:"*) found="$found external-net" ;; esac
echo $found >&2
exit 1
`;

test('the test process has its own mounts, and a network namespace that is external to the dump', async (t) => {
  const scratch = folderWith(t, []);
  const criu = path.join(scratch, 'criu');
  writeFileSync(criu, OBSERVER, { mode: 0o755 });
  const options = { program: path.join(await nativePrograms(), 'criu-probe'), directory: path.join(scratch, 'probe') };
  t.deepEqual(await probeCriu(criu, options), {
    outcome: 'fails',
    reason: 'the test dump failed: own-net own-mnt external-net',
  });
});
