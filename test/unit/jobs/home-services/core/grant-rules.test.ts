import test from 'ava';
import { changedList, remedyFor, ruleOf, rulesOf } from '#runtime/jobs/home-services/core/grant-rules.ts';

const alice = { uid: 1000, home: '/home/alice' };
const PROJECT = '/home/alice/project';
const LIST = { write: [PROJECT], read: ['/data', `${PROJECT}/input`], hide: ['/home/alice/.gitconfig'] };

test('the innermost rule decides, and a similar name is not inside', (t) => {
  const rules = rulesOf(LIST, alice, ['/home/alice/conda', '/home'], [`${PROJECT}/disk`, '/mnt']);
  const expected = {
    [`${PROJECT}/out`]: 'write',
    [`${PROJECT}/disk/out`]: 'write',
    [`${PROJECT}/input/1`]: 'read',
    [`${PROJECT}/.git/config`]: 'read',
    [`${PROJECT}-old/out`]: undefined,
    '/home/alice/conda/bin': 'read',
    '/home/alice/.ssh': undefined,
    '/home/alice/.gitconfig': 'hide',
    '/home/alice/.cache/pip': 'private',
    '/usr/bin': 'system',
    '/mnt/file': undefined,
  };
  t.deepEqual(Object.fromEntries(Object.keys(expected).map((file) => [file, ruleOf(rules, file)?.kind])), expected);
});

test('a path leaves its other list when it is added to one', (t) => {
  t.like(changedList(LIST, { write: ['/data'] }, alice), { write: ['/data', PROJECT], read: [`${PROJECT}/input`] });
});

for (const file of ['/', '/home', '/home/alice', '/tmp', '/var', '/proc/1', '/run/plumpos', '/home/alice/.cache'])
  test(`${file} cannot be listed, and no hint suggests it`, (t) => {
    t.throws(() => changedList({ write: [], read: [], hide: [] }, { read: [file] }, alice), {
      message: /cannot be listed/,
    });
    t.notRegex(remedyFor(file, 'read', alice.home), /plumpos confine/);
  });

test('a user whose home directory counts as installed software cannot be confined', (t) => {
  const change = { write: ['/var/lib/builder/project'] };
  t.throws(() => changedList({ write: [], read: [], hide: [] }, change, { uid: 99, home: '/var/lib/builder' }), {
    message: /is in \/var\/lib/,
  });
});
