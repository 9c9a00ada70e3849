// Tells whether a process that cannot be captured could migrate if `plumpos run` had started it.

/** What a job either can migrate with, or does not get in the first place. */
const NO_OBSTACLE_FOR_JOBS = [
  /io_uring|inotify|Landlock|eventfd/,
  /is a socket (that is not a connected stream|whose TCP connection ends)/,
  /is shared with process|is a connection that only a child|shares its descriptor table/,
  /another process group|has not been waited for|descendants$/,
  /switched its terminal to raw mode|signal-driven I\/O|watches a closed descriptor|device \/dev\/(ptmx|pts\/)/,
  /has the locked file .* open|only a job that 'plumpos run' has started/,
];

export function runAdvice(reasons: readonly string[]): string | undefined {
  const helps = reasons.length > 0 && reasons.every((reason) => NO_OBSTACLE_FOR_JOBS.some((kind) => kind.test(reason)));
  return helps ? "it can migrate if you start it with 'plumpos run'" : undefined;
}
