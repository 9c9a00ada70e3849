// Tests which variables a job gets in place of those that point at things of its home.
import test from 'ava';
import { mayRunAway } from '#runtime/jobs/host/core/host-rules.ts';
import { environmentRecords } from '#runtime/jobs/host/core/job-environment.ts';
import { jobSpec } from '../../../../helpers/jobs/job-spec.ts';

const DESKTOP = ['XDG_RUNTIME_DIR=/run/user/1000', 'SSH_AUTH_SOCK=/run/user/1000/ssh', 'TMPDIR=/var/tmp'];
const recordsOf = (patch: Parameters<typeof jobSpec>[0]) =>
  environmentRecords(jobSpec({ env: DESKTOP, ...patch }), 0).map((record) => record.join(' '));

test('a job that may leave gets a runtime directory of its own, and the rest only on request', (t) => {
  t.deepEqual(recordsOf({}), [
    'runtime /dev/shm/runtime',
    `env ${DESKTOP[1]}`,
    `env ${DESKTOP[2]}`,
    'env XDG_RUNTIME_DIR=/dev/shm/runtime',
  ]);
  t.deepEqual(recordsOf({ stays: true, sshAgent: true, scratch: true }), [
    'forward 0',
    `env ${DESKTOP[0]}`,
    'env SSH_AUTH_SOCK=/dev/.plumpos/ssh-agent',
    'env TMPDIR=/dev/scratch',
  ]);
});

test("another member's job cannot ask for a descriptor of a process on its host", (t) => {
  const files = { port: 30_000, token: 'secret', volumes: [] };
  t.true(mayRunAway(jobSpec({ files, extras: [{ fd: 3, kind: 'in' }] })));
  t.false(mayRunAway(jobSpec({ files, extras: [{ fd: 3, kind: { real: 4 } }] })));
});
