import test from 'ava';
import { defaultRules, mayBeRefused, wishesOf } from '#runtime/jobs/home-services/core/default-rules.ts';
import { ruleOf } from '#runtime/jobs/home-services/core/grant-rules.ts';

const HOME = '/home/alice';
const ROOT = { path: '/', device: '8:1', root: '/' };
const link = (name, target) => ({ path: `${HOME}/${name}`, targets: [target] });
const rulesWith = (changes = {}) =>
  defaultRules({
    ...wishesOf({ umask: 0o022, env: [] }),
    home: HOME,
    exceptions: { allow: [], hide: [] },
    links: [],
    mounts: [ROOT],
    ...changes,
  });
const kindsOf = (rules, files) => files.map((file) => ruleOf(rules, file)?.kind);

test('only hidden files and the named directories may be refused', (t) => {
  const files = ['.bashrc', '.config/tool/a', 'bin/a', 'snap/a', '.cache/mozilla', '.cache/a', 'project/.env', 'a'];
  const refused = files.filter((file) => mayBeRefused(rulesWith(), `${HOME}/${file}`));
  t.deepEqual(refused, files.slice(0, 5));
});

test('the source of a home directory that is a bind mount has the same rules', (t) => {
  const rules = rulesWith({ mounts: [ROOT, { path: HOME, device: '8:1', root: '/data/alice' }] });
  t.deepEqual(kindsOf(rules, ['/data/alice', '/data/alice/.ssh/id', '/data/bob']), ['home', 'closed', 'all']);
});

test('the source of a hidden directory that is a bind mount has its rules', (t) => {
  const rules = rulesWith({ mounts: [ROOT, { path: `${HOME}/.config`, device: '8:1', root: '/data/config' }] });
  t.deepEqual(kindsOf(rules, ['/data/config/tool', '/data/config/autostart/a']), ['entry', 'read']);
});

test('the rules below a link apply at its target', (t) => {
  const rules = rulesWith({ links: [link('.config', '/data/config'), link('.ssh/id', '/data/key')] });
  t.deepEqual(kindsOf(rules, ['/data/config', '/data/config/gcloud', '/data/key']), ['entry', 'closed', 'closed']);
});

test('a link loosens no rule, and does not extend an allowed path', (t) => {
  const links = [
    link('.config/a', `${HOME}/.ssh/keys`),
    link('.config/b', `${HOME}/.bashrc`),
    link('.config/c', '/home'),
    link('.config/own', `${HOME}/.gnupg`),
  ];
  const exceptions = { allow: [`${HOME}/.config/own`], hide: [] };
  t.deepEqual(rulesWith({ links, exceptions }), rulesWith({ exceptions }));
});

test('an exception replaces the rules inside it, and the inner one of two wins', (t) => {
  const rules = rulesWith({ exceptions: { allow: [`${HOME}/.config`], hide: [`${HOME}/.config/gh`] } });
  t.deepEqual(kindsOf(rules, [`${HOME}/.config/autostart`, `${HOME}/.config/gh/hosts.yml`]), ['write', 'hide']);
});

test('only a DISPLAY on a TCP port opens the X cookie', (t) => {
  const displays = [':0', 'unix:0', '', 'localhost:10.0', '127.0.0.1:11'];
  const remote = displays.filter((display) => wishesOf({ umask: 0, env: [`DISPLAY=${display}`] }).usesRemoteDisplay);
  t.deepEqual(remote, displays.slice(3));
});
