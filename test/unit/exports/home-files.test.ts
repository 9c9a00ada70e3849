// When a home releases the disks that it exports.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import test from 'ava';
import { HomeFiles, type HomeFilesDeps } from '#runtime/exports/home-files.ts';
import { flushExports } from '#runtime/exports/linux/rpc-caches.ts';

const alice = { uid: 1000, gid: 1000, groups: [] };
const bob = { uid: 1001, gid: 1001, groups: [] };

/** A HomeFiles with a fake kernel that records the binds, unbinds and cache flushes. */
function homeFiles(directory: string) {
  const calls: string[] = [];
  const home = { mounts: { followed: [], unfollowed: [] } };
  const nothing = async () => {};
  const deps = {
    namespace: { run: (action: unknown) => action === flushExports && calls.push('forget') },
    nfsd: { running: true, listen: nothing, expireClients: nothing },
    tree: {
      directory: '/x',
      homeMounts: () => home.mounts,
      follow: () => (calls.push('bind'), []),
      all: () => [],
      unbind: (user?: { uid: number }) => calls.push(`unbind ${user?.uid ?? 'all'}`),
    },
    passable: async () => [],
    gate: { openNfs: nothing, closeNfs: nothing },
    self: 'fd00::1',
    stateFile: path.join(directory, 'exports.json'),
    helpers: () => {},
  };
  return { files: new HomeFiles(deps as unknown as HomeFilesDeps), done: calls, home };
}

test('the home releases its disks when the last grant is revoked or fenced, and not before', async (t) => {
  const directory = mkdtempSync(path.join(tmpdir(), 'plumpos-files-'));
  t.teardown(() => rmSync(directory, { recursive: true }));
  const { files, done: calls } = homeFiles(directory);
  await files.grant('fd00::2', alice);
  await files.grant('fd00::3', bob);
  await files.revoke('fd00::2', alice);
  t.deepEqual(calls, ['bind', 'bind']);
  await files.revoke('fd00::3', bob);
  t.deepEqual(calls.splice(0), ['bind', 'bind', 'forget', 'unbind all'], 'the caches are flushed before the unbind');
  await files.grant('fd00::2', alice);
  await files.fence('fd00::2', alice);
  t.deepEqual(calls, ['bind', 'forget', 'unbind all'], 'a fenced host does not keep the disks busy');
});

test("a repeated grant changes nothing in the kernel until home's mounts change or the host is fenced", async (t) => {
  const directory = mkdtempSync(path.join(tmpdir(), 'plumpos-files-'));
  t.teardown(() => rmSync(directory, { recursive: true }));
  const { files, done: calls, home } = homeFiles(directory);
  const { identifier } = await files.grant('fd00::2', alice);
  await files.grant('fd00::2', alice);
  t.deepEqual(calls, ['bind']);
  home.mounts = { ...home.mounts };
  t.like(await files.grant('fd00::2', alice), { identifier });
  t.deepEqual(calls.splice(0), ['bind', 'bind']);
  await files.fence('fd00::2', alice);
  t.not((await files.grant('fd00::2', alice)).identifier, identifier);
  t.is(calls.at(-1), 'bind');
  t.deepEqual(files.grants(), [{ member: 'fd00::2', user: alice }]);
});
