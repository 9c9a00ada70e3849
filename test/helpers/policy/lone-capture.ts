// The capture service for test/fixtures/lone-agent.ts, with the fault points of test bundles switched on.
import { Copies, type CopiesDeps } from '#runtime/policy/capture/copies.ts';
import { Processes, type ProcessesDeps } from '#runtime/policy/capture/processes.ts';
import { JobMounts } from '#runtime/jobs/home-services/job-mounts.ts';
import type { Home } from '#runtime/jobs/home/core/home.ts';
import type { JobFiles } from '#runtime/jobs/home/journal.ts';
import { machineLoad } from '#runtime/system/linux/load.ts';
import type { HomeKernel } from '#runtime/common/model/job/guest-ops.ts';
import type { NodeView } from '#runtime/common/model/member/member.ts';
import { withFaults } from '#runtime/network/rpc/faults.ts';

interface LoneCaptureDeps
  extends Pick<CopiesDeps, 'guests'>,
    Pick<ProcessesDeps, 'settings' | 'events' | 'log' | 'clock'> {
  readonly kernel: HomeKernel;
  readonly journal: JobFiles;
  readonly self: NodeView;
  readonly state: string;
}

/** Captured jobs use this machine's network and files, so the rig's overlay on /usr/lib is no obstacle. */
export function loneCapture(deps: LoneCaptureDeps) {
  const { journal, self, settings, clock } = deps;
  Object.assign(globalThis, { PLUMPOS_FAULTS: true });
  const homeMounts = async () => {
    const { followed, unfollowed } = await deps.kernel.homeMounts();
    return { followed, unfollowed: unfollowed.filter(({ path }) => path !== '/usr/lib') };
  };
  const kernel = { ...deps.kernel, homeMounts };
  const copies = new Copies({ ...deps, kernel, journalFile: (id) => journal.fileOf(id) });
  const start = (home: Home) => {
    const startJob = home.start.bind(home);
    home.start = (request) => startJob(request.isCapture === true ? { ...request, hostNetwork: true } : request);
    const files = new JobMounts(kernel, { of: () => [] }, clock, deps.log);
    return new Processes({
      ...deps,
      copies,
      stateDirectory: deps.state,
      run: () => ({ home, kernel, settings: settings.forHome(), members: [self], hostName: 'here', files }),
      places: async () => [{ ...self, ...machineLoad(), closed: undefined, immobile: undefined }],
      balance: { loadOf: () => undefined, allows: () => true },
    });
  };
  return { ops: withFaults('home', copies), start };
}
