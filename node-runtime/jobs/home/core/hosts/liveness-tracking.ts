// Wraps the requests to a host so that every answer counts as a sign that the host is alive.
import { PlumpError } from '../../../../common/base/errors.ts';
import type { HostOps } from '../../../../common/model/job/guest-ops.ts';

/** Calls `heard` after each answer from the host, including error answers. */
export function withLivenessTracking(ops: HostOps, heard: () => void): HostOps {
  const track = async <T>(answer: Promise<T>): Promise<T> => {
    try {
      const value = await answer;
      heard();
      return value;
    } catch (error) {
      if (error instanceof PlumpError && error.code !== 'PLUMP_UNREACHABLE') heard();
      throw error;
    }
  };
  return {
    reserve: (...args) => track(ops.reserve(...args)),
    start: (...args) => track(ops.start(...args)),
    cantmove: (...args) => track(ops.cantmove(...args)),
    scan: (...args) => track(ops.scan(...args)),
    dropHold: (...args) => track(ops.dropHold(...args)),
    libraries: (...args) => track(ops.libraries(...args)),
    prepare: (...args) => track(ops.prepare(...args)),
    link: (...args) => track(ops.link(...args)),
    precopy: (...args) => track(ops.precopy(...args)),
    quiet: (...args) => track(ops.quiet(...args)),
    dump: (...args) => track(ops.dump(...args)),
    send: (...args) => track(ops.send(...args)),
    restore: (...args) => track(ops.restore(...args)),
    go: (...args) => track(ops.go(...args)),
    resume: (...args) => track(ops.resume(...args)),
    discard: (...args) => track(ops.discard(...args)),
    signal: (...args) => track(ops.signal(...args)),
    nice: (...args) => track(ops.nice(...args)),
    steer: (...args) => track(ops.steer(...args)),
    list: () => track(ops.list()),
  };
}
