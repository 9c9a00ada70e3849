// Migrates a job that has unsent bytes on a TCP connection to itself.

import { script } from './job-scripts.ts';
import type { Ended, LabUnderTest } from '../lab/lab.ts';

/**
 * Starts the job as alice on the first member, and migrates it to each of the others in turn. Its output is `full` and
 * `whole` if every move has worked and every byte has arrived.
 */
export function moveLoopbackBacklog(lab: LabUnderTest, [first, ...others]: readonly string[]): Promise<Ended> {
  const text = `cd "$(mktemp -d -p .)"
cat >backlog.pl <<'END'
${script('loopback-backlog.pl')}END
plumpos run --on ${first} perl backlog.pl go >out &
until [ -s out ] || ! kill -0 $!; do sleep 0.2; done
for member in ${others.join(' ')}; do plumpos migrate $! $member >&2 || echo "not moved to $member"; done
touch go
wait $!
status=$?
cat out
exit $status`;
  return lab.as('head', 'alice', text);
}
