// Tests where a home places the jobs that use one SQLite database in WAL mode.
import test from 'ava';
import { DatabaseUsers, placeWithDatabases } from '#runtime/jobs/home/database-placement.ts';
import type { NodeView } from '#runtime/common/model/member/member.ts';

const DATABASE = '/nowhere/results.db';
const MEMBERS = ['head', 'n1', 'n2'].map(
  (name, index) => ({ name, overlay: name, number: index + 1, self: index === 0, state: 'alive' }) as NodeView,
);

test('a job runs where its WAL database is already in use, and says so if it was sent elsewhere', (t) => {
  const users = new DatabaseUsers(() => []);
  const place = (where: 'best' | string[], isOpen = false) =>
    placeWithDatabases(users, MEMBERS, { databases: [{ path: DATABASE, isOpen }] }, { where });
  t.is(place('best')?.options.where, 'home');
  t.like(place(['n2']), { options: { where: ['n2'], nomig: true }, note: undefined });
  t.regex(place(['n2'], true)?.note ?? '', /^the job runs on head, where \S+results.db is open/);
  using _first = users.reserve([DATABASE], ['n1']);
  t.like(place('best', true), { options: { where: ['n1'] }, note: undefined });
  t.regex(place(['n2'], true)?.note ?? '', /^the job runs on n1/);
});
