import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import test from 'ava';
import { probeCriu } from '#runtime/system/criu/probe.ts';

/** Runs the probe with a shell script in place of criu-probe. */
async function probeWith(script: string, timeoutMs?: number) {
  const scratch = mkdtempSync(path.join(os.tmpdir(), 'plumpos-probe-'));
  using _ = { [Symbol.dispose]: () => rmSync(scratch, { recursive: true }) };
  const [program, directory] = [path.join(scratch, 'probe'), path.join(scratch, 'images')];
  writeFileSync(program, `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  const result = await probeCriu('criu', { program, directory, ...(timeoutMs === undefined ? {} : { timeoutMs }) });
  return { ...result, leftBehind: existsSync(directory) };
}

test.serial("a failed dump is reported with CRIU's own error", async (t) => {
  t.deepEqual(await probeWith(`echo "Error (criu/sockets.c:1): Can't get 1:16 opt" >&2; exit 2`), {
    outcome: 'fails',
    reason: "the test dump failed: Can't get 1:16 opt",
    leftBehind: false,
  });
});

test.serial('a timeout and a killed CRIU are inconclusive', async (t) => {
  t.like(await probeWith('exec sleep 600', 50), { outcome: 'inconclusive', leftBehind: false });
  t.like(await probeWith('exit 5'), { outcome: 'inconclusive', leftBehind: false });
});
