// Decides from a deputy's request whether its job can run further commands of its batch.
import type { RunRequest } from './wire/decode.ts';

/** A job is not reusable if it has its own descriptors, ports or host name, or if home may start it again. */
export function isReusable(request: RunRequest): boolean {
  const { program, publish, dropped } = request;
  return (
    request.isReusable === true &&
    program.stdio.every((kind, fd) => kind === (fd === 0 ? 'null' : 'pipe')) &&
    (program.extras ?? program.terminal ?? request.recovery ?? request.hasOwnHostName) === undefined &&
    publish.length + dropped.length === 0
  );
}
