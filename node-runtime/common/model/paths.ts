// The well-known files and directories of a member.

/** Only a head has a state directory on disk. Nodes keep everything in RAM. */
export const PATHS = {
  run: '/run/plumpos',
  /** The agent's HTTP API for local users. The kernel supplies the caller's UID. */
  agentSocket: '/run/plumpos/agent.sock',
  /** The release of the agent, which writes this file before it listens. */
  agentRelease: '/run/plumpos/release',
  /** The {@link NodeConfig} that the boot scripts write. It holds the cluster secret, so its mode is 0600. */
  nodeConfig: '/run/plumpos/config.json',
  /** The text that tty1 shows. The agent keeps it current. */
  screen: '/run/plumpos/screen',
  /** The files of openMosix's /proc/hpc. */
  hpc: '/run/hpc',
  /** The parent of the cgroups of all jobs that run on this member. */
  jobCgroups: '/sys/fs/cgroup/plumpos-jobs',
  headState: '/var/lib/plumpos',
  headSecret: '/var/lib/plumpos/secret',
  /** The directory of a head that its jobs can see. It has their sockets, and each user's scripts of `sbatch`. */
  spool: '/var/spool/plumpos',
  /** A job that starts at home gets this directory itself, because homefs passes no socket on. */
  inner: '/var/spool/plumpos/inner',
  /** The part of the HTTP API that the processes of a job at home may use. */
  innerSocket: '/var/spool/plumpos/inner/agent.sock',
  /** Where a job at home gets its user's store mounted. It is empty for everyone else. */
  innerStore: '/var/spool/plumpos/store',
  /** A head's directory of each user's detached sweeps and Slurm jobs is mounted here, where no host can reach it. */
  submissions: '/run/plumpos/submissions',
  /** Each user's undo logs and records of appends are mounted here, for the same reason. */
  undo: '/run/plumpos/undo',
  /** Only the Debian package installs this file, which its maintainer scripts run. */
  packageHook: '/usr/share/plumpos/package-hook.cjs',
  /** CRIU caches the kernel's features here. */
  criuCache: '/run/criu.kdat',
} as const;
