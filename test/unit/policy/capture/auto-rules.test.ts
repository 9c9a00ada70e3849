import test from 'ava';
import { textsOf } from '#runtime/common/model/obstacles/obstacle.ts';
import { autoExclusion, fasterTargets, hasRunLongEnough } from '#runtime/policy/capture/core/auto-rules.ts';
import { confinementObstacles } from '#runtime/policy/capture/core/confinement.ts';

const program = {
  executable: 'mawk',
  environment: [],
  libraries: ['libc.so.6', 'libX11.so.6'],
  isService: false,
  isPinned: false,
  imports: ['fopen'],
};

test('shells, editors, desktop programs, services and PLUMPOS_NOMIG are excluded, and batch programs are not', (t) => {
  for (const executable of ['mawk', 'python3.13', 'sha256sum', 'shuf', 'vina', 'edlib', 'mcmc', 'nanopolish'])
    t.is(autoExclusion({ ...program, executable }), undefined, executable);
  for (const executable of ['bash', 'dash', 'sh', 'zsh-5.9', 'ksh93'])
    t.is(autoExclusion({ ...program, executable }), 'it is a shell');
  for (const executable of ['vim.tiny', 'nvim', 'emacs-nox', 'nano'])
    t.is(autoExclusion({ ...program, executable }), 'it is an editor');
  t.is(autoExclusion({ ...program, libraries: ['libgtk-3.so.0.2417.32'] }), 'it is a desktop program');
  t.is(autoExclusion({ ...program, isService: true }), 'it is a service');
  t.is(autoExclusion({ ...program, executable: 'python3.13', imports: ['flock'] }), undefined);
  t.is(autoExclusion({ ...program, environment: ['PLUMPOS_NOMIG=1'] }), 'PLUMPOS_NOMIG is set');
  t.is(autoExclusion({ ...program, environment: ['PLUMPOS_NOMIG=0'] }), undefined);
});

test('a process goes only where it would run clearly faster, and to the fastest such member first', (t) => {
  const member = (overlay: string, work: number, speed = 1000) => ({ overlay, work, speed, cpus: 1 });
  const targets = [member('busy', 100), member('idle', 0), member('slow', 0, 200)];
  const namesFor = (work: number) => fasterTargets(member('', work), targets, 100).map(({ overlay }) => overlay);
  t.deepEqual([100, 200, 400].map(namesFor), [[], ['idle'], ['idle', 'busy']]);
});

test('a large process must have run for longer than a small one before it is captured', (t) => {
  t.deepEqual(
    [2000, 3000].map((ms) => hasRunLongEnough(ms, ms, 2 ** 20)),
    [false, true],
  );
  t.deepEqual(
    [5000, 40_000].map((ms) => hasRunLongEnough(5000, ms, 2 ** 30)),
    [false, true],
  );
});

test("security labels and capabilities prevent a capture, except a login's own", (t) => {
  const reasons = (label: string, capabilities = '0') => {
    const status = `Uid:\t7\t7\t7\t7\nGid:\t7\t7\t7\t7\nTracerPid:\t0\nCapPrm:\t${capabilities}\n`;
    return textsOf(
      confinementObstacles({ threads: [status], procOwner: 7, ownNamespaces: [], isChrooted: false, label }, 7),
    );
  };
  for (const label of ['', 'unconfined', 'code (unconfined)', 'unconfined_u:unconfined_r:unconfined_t:s0-s0:c0.c1023'])
    t.deepEqual(reasons(label), []);
  for (const label of ['/usr/bin/man (enforce)', 'system_u:system_r:httpd_t:s0'])
    t.deepEqual(reasons(label), [`it is confined by a security module (${label})`]);
  t.deepEqual(reasons('', '0000000800000000'), []);
  t.deepEqual(reasons('', '0000000000002000'), ['it has capabilities']);
});
