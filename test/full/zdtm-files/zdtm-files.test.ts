// CRIU's zdtm tests of deleted files, locks, socket pairs and timers. Twelve are not supported, and are refused.
import { testZdtm } from '../../helpers/policy/zdtm-tests.ts';

const MOVED = `child_subreaper_existing_child dumpable01 fd fifo-ghost file_attr file_locks00 file_locks05 link10
  opath_file posix_timers pthread_timers pthread_timers_h signalfd00 sockets02 sockets_spair stopped01 stopped02 stopped12 time timerfd umask00
  unlink_fifo unlink_fifo_wronly unlink_fstat00 unlink_fstat01 unlink_fstat01+ unlink_fstat02
  unlink_mmap00 unlink_mmap01 unlink_mmap02 write_read01 write_read10`.split(/\s+/);

const refusedFor = (reason: RegExp, names: string) => names.split(' ').map((name) => [name, reason] as const);
// file_locks01 is refused too, but it fails even unmoved on the overlay that is the root of a lab's head.
const REFUSED = Object.fromEntries([
  ...refusedFor(/may look for it in \/proc/, 'file_locks02 file_locks03 file_locks04'),
  ...refusedFor(/may look for it in \/proc/, 'file_locks06 file_locks07 file_locks08'),
  ...refusedFor(/has holes/, 'ghost_holes00 ghost_holes01 ghost_holes02 ghost_multi_hole00 ghost_multi_hole01'),
]);

testZdtm(MOVED, REFUSED);
