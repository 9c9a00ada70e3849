// Tests which firmware files are packed for Wi-Fi cards.
import test from 'ava';
import { firmwareFor, undeclaredFirmware } from '#builder/steps/kernel/firmware-names.ts';
import { folderWith } from '../../../../helpers/common/folder-with.ts';

function packed(t, declared, available) {
  const directory = folderWith(t, available);
  const patterns = [...declared, ...undeclaredFirmware(declared, [directory])];
  return patterns.flatMap((pattern) => firmwareFor(pattern, directory)).map(([file]) => file);
}

test("an Intel chip gets the newest firmware that the driver loads for the chip's own family", (t) => {
  const available = [92, 94, 96].map((version) => `iwlwifi-bz-b0-gf-a0-${version}.ucode`);
  const declared = ['iwlwifi-bz-a0-gf-a0-93.ucode', 'iwlwifi-dr-a0-pe-a0-96.ucode'];
  t.deepEqual(packed(t, declared, available), ['iwlwifi-bz-b0-gf-a0-92.ucode']);
});

test("Realtek's cards get the files that their drivers do not declare", (t) => {
  t.deepEqual(packed(t, [], ['rtlwifi/rtl8723fw_B.bin']), ['rtlwifi/rtl8723fw_B.bin']);
});
