// Tests how a home handles files that its jobs use on several members.
import test from 'ava';
import { placeWithDatabases } from '#runtime/home/database-placement.ts';
import { SharedFiles } from '#runtime/home/shared-files.ts';
import type { Job } from '#runtime/job/core/job.ts';
import type { NodeView } from '#runtime/model/member.ts';
import type { SharedFile } from '#runtime/model/shared-file.ts';
import { jobSpec } from '../../helpers/job-spec.ts';
import { VirtualClock } from '../../helpers/virtual-clock.ts';

const LOG: SharedFile = { kind: 'append', path: '/nowhere/log' };
const DATABASE: SharedFile = { kind: 'wal', path: '/nowhere/results.db' };

/** A home with one running job for each entry, in the order of their start. */
function homeWith(...entries: readonly { host: string; files: SharedFile[]; uid?: number; options?: object }[]) {
  const jobs = entries.map(({ host, uid = 1000, options = {} }, index) => {
    const spec = jobSpec({ user: { uid, gid: uid, groups: [] }, mounts: [] });
    const state = { state: { name: 'running' }, local: host === 'head', startedAt: index };
    return { id: `${index}`, deputy: { pid: index, token: `${index}` }, host, spec, options, ...state } as Job;
  });
  const failed: string[] = [];
  const home = {
    jobs: () => jobs,
    sharedFiles: ({ id }: Job) => entries[Number(id)]?.files ?? [],
    fail: ({ id }: Job) => void failed.push(id),
  };
  const shared = new SharedFiles(home, new VirtualClock(), () => {});
  return {
    shared,
    failed,
    warned: jobs.flatMap(({ id }) => (shared.withWarning(id, undefined) === undefined ? [] : id)),
  };
}

test('appends warn only if they come from different members', (t) => {
  const on = (...hosts: string[]) => homeWith(...hosts.map((host) => ({ host, files: [LOG] }))).warned;
  t.deepEqual([on('n1', 'n1'), on('head', 'head'), on('n1', 'n2'), on('head', 'n1')], [[], [], ['0', '1'], ['0', '1']]);
});

test('an append that the command names counts even if no host has seen the file open', (t) => {
  const predicted = { host: 'n2', files: [], options: { appends: [LOG.path] } };
  t.deepEqual(homeWith({ host: 'n1', files: [LOG] }, predicted).warned, ['0', '1']);
});

test("a WAL database stays with its oldest job's member, and another user's report ends no job", (t) => {
  const on = (host: string, uid = 1000) => ({ host, files: [DATABASE], uid });
  t.deepEqual(homeWith(on('n1'), on('n2'), on('n1')).failed, ['1']);
  t.deepEqual(homeWith(on('n1', 1001), on('n2')).failed, []);
});

const MEMBERS = ['head', 'n1', 'n2'].map(
  (name, index) => ({ name, overlay: name, number: index + 1, self: index === 0, state: 'alive' }) as NodeView,
);

test('a job runs where its WAL database is already in use, and says so if it was sent elsewhere', (t) => {
  const { shared } = homeWith();
  const place = (where: 'best' | string[], isOpen = false) =>
    placeWithDatabases({ shared, members: MEMBERS }, { databases: [{ path: DATABASE.path, isOpen }] }, { where });
  t.is(place('best')?.options.where, 'home');
  t.like(place(['n2']), { options: { where: ['n2'], nomig: true }, note: undefined });
  t.regex(place(['n2'], true)?.note ?? '', /^the job runs on head, where \S+results.db is open/);
  using _first = shared.reserve([DATABASE.path], ['n1']);
  t.like(place('best', true), { options: { where: ['n1'] }, note: undefined });
  t.regex(place(['n2'], true)?.note ?? '', /^the job runs on n1/);
});
