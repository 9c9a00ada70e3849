import { closeSync, linkSync, mkdtempSync, openSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import test from 'ava';
import { removeLinkRemaps } from '#runtime/host/linux/link-remaps.ts';

test('the name that a dump gave an open file is gone when the job goes on here; nothing else is', async (t) => {
  const folder = mkdtempSync(path.join(tmpdir(), 'plumpos-zoë-'));
  const at = (name: string) => path.join(folder, name);
  writeFileSync(at('log'), 'mine');
  linkSync(at('log'), at('kept'));
  const fd = openSync(at('log'), 'r');
  rmSync(at('log'));
  // As an NFS client keeps what was removed while it was open.
  const removed = `.nfs${'0'.repeat(22)}1a`;
  writeFileSync(at(removed), 'of a job away from home');
  const held = openSync(at(removed), 'r');
  linkSync(at(removed), at('link_remap.9'));
  linkSync(at('kept'), at('link_remap.7'));
  writeFileSync(at('link_remap.8'), 'of somebody else');
  await removeLinkRemaps([process.pid]);
  t.deepEqual(readdirSync(folder).toSorted(), [removed, 'kept', 'link_remap.8']);
  for (const one of [fd, held]) closeSync(one);
  rmSync(folder, { recursive: true });
});
