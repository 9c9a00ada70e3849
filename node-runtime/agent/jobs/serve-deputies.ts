// Serves run.sock, on which the deputies of `plumpos run` and `plumpos resume` reach this member's home.
import os from 'node:os';
import path from 'node:path';
import { resumeProgram } from '../../policy/checkpoint/resume-program.ts';
import type { JobMounts } from '../../jobs/home-services/job-mounts.ts';
import type { Home } from '../../jobs/home/core/home.ts';
import { runProgram } from '../../jobs/home/run-program.ts';
import { innerRequest, makeOuter, type Process } from '../../jobs/home/inner-jobs.ts';
import type { Caller } from '../../jobs/home/linux/caller.ts';
import { type RunServerDeps, startRunServer } from '../../jobs/home/run-server.ts';
import { DatabaseUsers } from '../../jobs/home/database-placement.ts';
import type { HomeKernel } from '../../common/model/job/guest-ops.ts';
import { PATHS } from '../../common/model/paths.ts';
import type { JobsDeps } from './jobs-deps.ts';

export async function serveDeputies(
  services: AsyncDisposableStack,
  deps: JobsDeps,
  home: Home,
  kernel: HomeKernel,
  files: JobMounts,
) {
  const parts = { home, kernel, files, databases: new DatabaseUsers(() => home.jobs()) };
  const server: Omit<RunServerDeps, 'socketPath'> = {
    run(caller, given, withdrawn, notify, confirm) {
      const { request, ...inner } = given.isInner ? innerRequest(home, processOf(caller), given) : { request: given };
      const member = { settings: deps.settings.forHome(), members: deps.members(), hostName: os.hostname() };
      return runProgram({ ...parts, ...member, ...inner, confirm }, caller, request, withdrawn, notify);
    },
    makeOuter: (caller) => makeOuter(home, processOf(caller), deps.settings.forHome().jobs),
    checkpoints: {
      resume: (...args) => resumeProgram({ home, kernel, files, members: deps.members() }, ...args),
      progress: ({ id, token, delivered }) => home.checkpoints.progress(id, token, delivered),
    },
    ended: (...args) => home.ended(...args),
    refusalsOf: (...args) => home.refusalsOf(...args),
    deputyRefusal: (...args) => home.deputyRefusal(...args),
    lateSignals: (...args) => home.lateSignals(...args),
    closePorts: (id) => home.closePorts(id),
    measured: (...args) => home.records.measured(...args),
  };
  for (const directory of [PATHS.run, ...(deps.hasSpool === true ? [PATHS.inner] : [])])
    services.use(await startRunServer({ ...server, socketPath: path.join(directory, 'run.sock') }));
}

function processOf({ pid, user }: Caller): Process {
  return { pid, uid: user.uid };
}
