import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import test from 'ava';
import { SettingsFile } from '#runtime/policy/settings/job-settings.ts';

test('settings survive an agent restart, and an invalid change has no effect', (t) => {
  const directory = mkdtempSync(path.join(tmpdir(), 'settings-'));
  t.teardown(() => rmSync(directory, { recursive: true }));
  const file = path.join(directory, 'settings.json');
  const settings = new SettingsFile(file, { block: true });
  t.deepEqual(settings.decay(), { intervalS: 1, slow: 938, fast: 250 });
  settings.set({ quiet: true, yard: 5000, decaySeconds: 2 });
  for (const bad of [{ volume: 11 }, { speed: 0 }, { yard: 'P4' }, { slowDecay: 1001 }])
    t.throws(() => settings.set(bad), { code: 'PLUMP_PROTOCOL' });
  t.throws(() => settings.set({ slowDecay: 100 }), {
    code: 'PLUMP_USAGE',
    message: /slow decay \(100\) must not be less than the fast decay \(250\)/,
  });
  t.like(new SettingsFile(file, {}).get(), { block: true, quiet: true, yard: 5000, decaySeconds: 2, slowDecay: 938 });
});

test('the later of plumpos.role= and ctl role applies, and a released settings file opens whole', (t) => {
  const directory = mkdtempSync(path.join(tmpdir(), 'settings-'));
  t.teardown(() => rmSync(directory, { recursive: true }));
  const file = path.join(directory, 'settings.json');
  writeFileSync(file, '{"block":false,"stay":true,"lostTtlSeconds":600}\n');
  const settings = new SettingsFile(file, { block: true }, 'adaptive');
  t.like(settings.get(), { block: false, stay: true, lostTtlSeconds: 600, role: 'adaptive', cpuLimit: 100 });
  t.throws(() => settings.set({ role: 'off', hours: 'at night' }), { code: 'PLUMP_USAGE' });
  settings.set({ role: 'server' });
  t.is(new SettingsFile(file, {}, 'adaptive').get().role, 'server');
  t.is(new SettingsFile(file, {}, 'off').get().role, 'off');
});
