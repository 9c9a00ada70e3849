// Starts the small services that keep this machine fit for its jobs: the relay's address, disks, tunnels and sleep.
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import type { Home } from '../../jobs/home/core/home.ts';
import { DiskWatch } from '../../jobs/home/disk-watch.ts';
import { sweepTunnels } from '../../jobs/home/sweep-tunnels.ts';
import type { Guests } from '../../jobs/host/guests.ts';
import { moveOf } from '../../jobs/job/core/job.ts';
import { hasEnded } from '../../jobs/job/core/job-state.ts';
import { mountsAtLastChange } from '../../system/linux/files/mount-table.ts';
import { runCommand } from '../../system/linux/process/run-command.ts';
import { isOnBattery, openInhibitor, StayAwake } from '../../system/linux/stay-awake.ts';
import { PATHS } from '../../common/model/paths.ts';
import { PORTS } from '../../common/model/net/ports.ts';
import type { JobsDeps } from './jobs-deps.ts';
import { recallOnRoleChange } from './start-pool.ts';

/** Syncing a USB stick can take minutes. */
const SYNC_TIMEOUT_MS = 10 * 60_000;

interface UpkeepParts {
  readonly home: Home;
  readonly guests: Pick<Guests, 'all'>;
  readonly links: Parameters<typeof sweepTunnels>[1];
}

export function startUpkeep(
  services: AsyncDisposableStack,
  deps: JobsDeps,
  { home, guests, links }: UpkeepParts,
): void {
  const self = deps.overlay.self.overlay;
  const others = () => partnersOf(home, guests).filter((member) => member !== self);
  services.use(listenForRelay(self));
  services.use(watchDisks(deps, home));
  services.use(recallOnRoleChange(deps, home));
  services.use(sweepTunnels(deps, links, () => [...deps.members().map((view) => view.overlay), ...others()]));
  const busy = () => guests.all().length > 0 || home.jobs().some((job) => !hasEnded(job));
  services.use(new StayAwake({ busy, isOnBattery, openInhibitor: () => openInhibitor('jobs run'), clock: deps.clock }));
}

/** Returns the members that host a job of this home, and the homes of the guests here. */
function partnersOf(home: Home, guests: Pick<Guests, 'all'>): string[] {
  const hosts = home.away().flatMap((job) => [job.host, moveOf(job)?.to ?? job.host]);
  return [...hosts, ...guests.all().map(({ ref }) => ref.home)];
}

function watchDisks({ clock, log }: JobsDeps, home: Home): Disposable {
  // A systemd service that started later may hold a copy of a mount made for jobs. umount then does not flush the disk.
  let hadJobs = false;
  const busy = () => (hadJobs ||= home.jobs().length > 0);
  return new DiskWatch({
    busy,
    mounts: mountsAtLastChange,
    sync: () => runCommand('sync', [], { timeoutMs: SYNC_TIMEOUT_MS }),
    clock,
    log,
  });
}

/** Writes the file that tells the relay where to listen. */
function listenForRelay(self: string): Disposable {
  const file = path.join(PATHS.run, 'relay', 'listen');
  mkdirSync(path.dirname(file), { recursive: true });
  writeFileSync(file, `${self} ${PORTS.relay}\n`, { mode: 0o600 });
  return { [Symbol.dispose]: () => rmSync(file, { force: true }) };
}
