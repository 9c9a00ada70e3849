import { closeSync, linkSync, mkdtempSync, openSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import test from 'ava';
import { removeLinkRemaps } from '#runtime/host/linux/link-remaps.ts';

test("an abort removes CRIU's temporary links to the job's open files, and no other file", async (t) => {
  const directory = mkdtempSync(path.join(tmpdir(), 'plumpos-zoë-'));
  const at = (name: string) => path.join(directory, name);
  writeFileSync(at('log'), 'mine');
  linkSync(at('log'), at('kept'));
  const fd = openSync(at('log'), 'r');
  rmSync(at('log'));
  // An NFS client gives such a name to a file that is deleted while it is open.
  const removed = `.nfs${'0'.repeat(22)}1a`;
  writeFileSync(at(removed), 'of a job away from home');
  const held = openSync(at(removed), 'r');
  linkSync(at(removed), at('link_remap.9'));
  linkSync(at('kept'), at('link_remap.7'));
  writeFileSync(at('link_remap.8'), 'of somebody else');
  await removeLinkRemaps([process.pid]);
  t.deepEqual(readdirSync(directory).toSorted(), [removed, 'kept', 'link_remap.8']);
  for (const descriptor of [fd, held]) closeSync(descriptor);
  rmSync(directory, { recursive: true });
});
