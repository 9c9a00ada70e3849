// Syncing a disk that is unmounted while jobs keep it in use.
import test from 'ava';
import { makeLog } from '#runtime/common/base/log.ts';
import { DiskWatch } from '#runtime/jobs/home/disk-watch.ts';
import { parseMounts } from '#runtime/system/linux/files/mount-table.ts';
import { VirtualClock } from '../../../helpers/common/virtual-clock.ts';

const log = makeLog({ write: () => {}, wall: () => 0 });

const ROOT = '22 1 8:1 / / rw - ext4 /dev/sda1 rw\n';
const STICK = '30 22 8:17 / /media/stick rw - vfat /dev/sdb1 rw\n';
const COPY = '31 22 8:17 / /run/plumpos/export/1/media/stick rw - vfat /dev/sdb1 rw\n';

test('a USB stick that is unmounted while jobs run is synced at once', (t) => {
  const clock = new VirtualClock();
  const state = { mounts: ROOT + STICK + COPY, busy: true, synced: 0 };
  const watch = new DiskWatch({
    busy: () => state.busy,
    mounts: () => parseMounts(state.mounts),
    sync: async () => void state.synced++,
    clock,
    log,
  });
  t.teardown(() => watch[Symbol.dispose]());
  clock.pass(3000);
  t.is(state.synced, 0);
  state.mounts = ROOT + COPY;
  clock.pass(1000);
  t.is(state.synced, 1);
  clock.pass(5000);
  t.is(state.synced, 1, 'it is synced only once');
  state.mounts = ROOT + STICK;
  clock.pass(2000);
  Object.assign(state, { busy: false, mounts: ROOT });
  clock.pass(2000);
  t.is(state.synced, 1, 'without jobs, umount flushes the disk itself');
});
