// Connects the rules for file access to a home's jobs, hosts and settings.
import { messageOf } from '../../base/errors.ts';
import { Access } from './access.ts';
import { SILENT_MS } from './end.ts';
import type { HomeContext, HomeDeps } from './home-context.ts';

/** @param home returns the context, which exists only after this call */
export function homeAccess(deps: HomeDeps, home: () => HomeContext, stop: AbortSignal): Access {
  const { self, kernel, clock } = deps;
  return new Access({
    self,
    kernel,
    clock,
    stop,
    jobs: () => home().table.all(),
    waitsFor: (job) => home().waiting.get(job),
    answers: (member) => home().liveness.silentMs(member) <= SILENT_MS,
    isAlive: (member) => deps.members().some(({ overlay, state }) => overlay === member && state === 'alive'),
    lingerMs: () => deps.settings().lingerMs,
    unmount: (member, user) => home().host(member).unmount(self, user),
    onError: (error) => deps.event('job.trouble', messageOf(error)),
  });
}
