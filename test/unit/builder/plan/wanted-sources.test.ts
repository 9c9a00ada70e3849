import test from 'ava';
import { wantedSources } from '#builder/plan/wanted-sources.ts';

test('the sources of an image include free firmware, but not the firmware that has no source code', (t) => {
  const debian = (name, source) => ({ kind: 'debian', name, source, sourceVersion: '1' });
  const packages = [
    debian('firmware-realtek', 'firmware-nonfree'),
    debian('firmware-ath9k-htc', 'open-ath9k-htc-firmware'),
  ];
  t.deepEqual(wantedSources(packages), [{ name: 'open-ath9k-htc-firmware', version: '1', of: ['firmware-ath9k-htc'] }]);
});
