// A lab's head runs from RAM, so two images stand in for its disks. A flush of one does nothing for the other.
import { ADD_LOOP_DEVICES } from './full-room.ts';

/** One disk is alice's directory `disk`, and the other has the head's stores. */
const MOUNT = `modprobe loop 2>/dev/null; { ${ADD_LOOP_DEVICES}; } 2>/dev/null
for disk in store files; do
  mkdir -p /root/$disk /home/alice/disk; mount -o loop /root/$disk.img /root/$disk || exit
done
mount --bind /root/files /home/alice/disk; chown alice: /home/alice/disk`;
const USE_STORE = `for name in submissions checkpoints undo; do
  mkdir -p /root/store/$name /var/lib/plumpos/$name; mount --bind /root/store/$name /var/lib/plumpos/$name
done; systemctl restart plumpos`;
/** EXT4_IOC_SHUTDOWN without a flush of the journal: what is not on the disk now never gets there. */
const CUT = `echo 1 >/sys/fs/cgroup/plumpos-submissions/cgroup.freeze; pkill -STOP -x homefs
for disk in store files; do
  mountpoint -q /root/$disk || exit
  python3 -c 'import fcntl, os, sys; fcntl.ioctl(os.open(sys.argv[1], 0), 0x8004587d, bytes([2, 0, 0, 0]))' /root/$disk
done; tar -C / --ignore-failed-read -Sczf /root/disks.tgz root/store.img root/files.img var/lib/plumpos/submissions.json`;

/** It restarts the agent. */
export async function addHeadDisks(lab, size = '24M') {
  const format = `for disk in store files; do mke2fs -q -t ext4 -b 4096 -N 2000 /root/$disk.img ${size}; done`;
  await lab.on('head', 'sh', '-c', `${format}; ${MOUNT}; ${USE_STORE}`);
}

/** @param beforeAgent is called when the disks are back, and before the agent uses its stores */
export async function cutHeadPower(lab, beforeAgent = async () => {}) {
  await lab.on('head', 'sh', '-c', CUT);
  await lab.ok('copy', 'head:/root/disks.tgz', lab.file('disks.tgz'));
  await lab.ok('kill', 'head');
  await lab.ok('start', 'head');
  await lab.ok('copy', lab.file('disks.tgz'), 'head:/root/disks.tgz');
  await lab.on('head', 'sh', '-c', `tar -C / -xzf /root/disks.tgz; ${MOUNT}`);
  await beforeAgent();
  await lab.on('head', 'sh', '-c', USE_STORE);
}
