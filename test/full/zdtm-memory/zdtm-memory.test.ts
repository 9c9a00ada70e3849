// CRIU's zdtm tests of mappings, shared memory and threads pass after a capture and a migration.
import { testZdtm } from '../../helpers/policy/zdtm-tests.ts';

const MOVED = `cow00 fpu01 futex-rl grow_map grow_map02 grow_map03 maps00 maps02 maps05 maps06 maps_file_prot mem-touch
  memfd00 memfd01 memfd02 memfd03 memfd04 mprotect00 mtime_mmap pthread00 pthread01 sse00 vdso00`.split(/\s+/);

testZdtm(MOVED);
