// The allowlist of image file names that a target accepts.

/** Images that exist once per job. */
const SINGLE =
  'inventory pstree files sk-queues pipes-data fifo-data tty-info tty-data remap-fpath ' +
  'cgroup filelocks seccomp memfd cpuinfo';
/** Images of one task, namespace or memory region, with a decimal suffix. */
const NUMBERED =
  'core ids mm fs fdinfo pagemap pagemap-shmem pages utsns pidns timens mountpoints ' +
  'ipcns-var ipcns-shm ipcns-msg ipcns-sem netns netns-ct netns-exp';
/** Images with a hexadecimal suffix. */
const HEXADECIMAL = 'tcp-stream ghost-file';

const NAMES = new RegExp(
  `^(?:${alternatives(SINGLE)}|(?:${alternatives(NUMBERED)})-\\d{1,20}` +
    `|(?:${alternatives(HEXADECIMAL)})-[0-9a-f]{1,16}` +
    // The contents of the job's /dev/shm.
    String.raw`|tmpfs-dev-\d{1,20}\.tar\.gz)\.img$`,
);

/**
 * Returns true if CRIU writes an image of this name when it dumps a job. CRIU would also read other images: firewall
 * rules and addresses, which it passes to tools that run as root, and credentials in old formats, which our checks do
 * not decode. A job never has those, because the agent creates its network, so they can only be an attack.
 */
export function isImageName(name: string): boolean {
  return NAMES.test(name);
}

function alternatives(names: string): string {
  return names.replaceAll(' ', '|');
}
