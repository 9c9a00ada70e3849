// CRIU's zdtm tests run as ordinary processes, are captured and migrated, and then check their own kernel state.
import { testZdtm } from '../../helpers/policy/zdtm-tests.ts';

const MOVED = `busyloop00 child_subreaper clone_fs cwd00 eventfs00 fd_offset file_append file_cloexec file_shared
  fpu00 fpu02 futex membarrier mmx00 oom_score_adj pdeath_sig pipe00 pipe01 pipe02 pipe03 poll pstree
  rlimits00 rseq00 selfexe00 sigaltstack sigtrap01 sleeping00 sse20 stopped thp_disable timers
  timers01 uptime_grow vdso01 wait00 write_read00 write_read02`.split(/\s+/);

const REFUSED = {
  child_opened_proc: /belongs to another process/,
  epoll: /watches a closed descriptor/,
  fdt_shared: /shares its descriptor table/,
  file_fown: /signal-driven I\/O/,
  session00: /another process group/,
  sigpending: /has not been waited for/,
  socket_queues: /carries datagrams/,
  unlink_largefile: /holds more than 128 MB/,
  zombie00: /has not been waited for/,
};

testZdtm(MOVED, REFUSED);
