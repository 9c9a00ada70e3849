// Runs the machines of a lab as containers on this kernel, at native speed.

import { readFileSync } from 'node:fs';
import { PlumpError } from '#runtime/common/base/errors.ts';
import { PATHS } from '#runtime/common/model/paths.ts';
import { STANDARD_SPEED } from '#runtime/common/model/cpu/speed.ts';
import { headImage } from '../head/head-image.ts';
import { MASKED_UNITS } from '../head/packages.ts';
import { dnsmasqConfig } from '../infra/dnsmasq-config.ts';
import { labKernel } from '../lab-kernel.ts';
import { headPrograms } from '../room/head-join.ts';
import type { LinkLimits } from '../room/link-limits.ts';
import type { LabPc, Machine, PowerOn } from '../room/machine.ts';
import type { Addition, LabOptions, LabPlatform } from '../room/platform.ts';
import { type Seat, segmentsOf } from '../room/seats.ts';
import type { Pc } from '../types.ts';
import { Bridges } from './bridges.ts';
import { type ContainerSpec, startContainer } from './container.ts';
import { LabCgroup } from './lab-cgroups.ts';
import { type NativeFiles, writeNativeFiles } from './native-files.ts';

const ETHERNET_MTU = 1500;
/** These would give a head control over parts of the kernel that all machines share. */
const SHARED_MOUNTS = `sys-fs-fuse-connections.mount sys-kernel-config.mount sys-kernel-debug.mount
  sys-kernel-tracing.mount dev-hugepages.mount proc-sys-fs-binfmt_misc.automount`.split(/\s+/);
const MASKS = [...MASKED_UNITS, ...SHARED_MOUNTS].map((unit) => `systemd.mask=${unit}`);
const HEAD_ARGUMENTS = ['systemd.ssh_auto=no', ...MASKS].join(' ');
/** The signals that make init shut down: BusyBox's SIGUSR2, and systemd's SIGRTMIN+4. */
const POWER_OFF_SIGNAL = { node: 12, head: 38 } as const;

interface Parts {
  readonly files: NativeFiles;
  readonly cgroups: Pick<LabCgroup, 'child'>;
  readonly room: Pc;
  readonly bridges: Bridges;
  readonly owned: AsyncDisposableStack;
}

export class NativePlatform implements LabPlatform {
  readonly maxConcurrentStarts = Number.POSITIVE_INFINITY;
  readonly server: Promise<Pc>;
  readonly #options: LabOptions;
  readonly #parts: Parts;
  readonly #cpus = allowedCpus();
  readonly #headCgroups = new Set<LabCgroup>();
  #nodeCount = 0;
  #nextCpu = 0;
  #headLayers: Promise<readonly string[]> | undefined;

  private constructor(options: LabOptions, parts: Parts) {
    this.#options = options;
    this.#parts = parts;
    this.server = Promise.resolve(parts.room);
  }

  /** Starts the switch and the DHCP server. */
  static async open(options: LabOptions): Promise<NativePlatform> {
    const { supplies, image, folder, wiring } = options;
    await using stack = new AsyncDisposableStack();
    const files = await writeNativeFiles(supplies, image, folder);
    const cgroups = stack.use(LabCgroup.open());
    const layers = files.nodeLayers.slice(0, 1);
    const spec = { kind: 'room', name: 'room', files: files.shared, layers, append: '', nics: [] } as const;
    const room = stack.use(
      await startContainer({ ...spec, cpus: allowedCpus(), cgroup: cgroups.child('room') }, supplies.signal),
    );
    const segments = segmentsOf(wiring);
    const { file, args } = supplies.vm.command('dnsmasq');
    const config = dnsmasqConfig(wiring);
    const bridges = await Bridges.open(room, segments, { command: [file, ...args], config });
    return new NativePlatform(options, { files, cgroups, room, bridges, owned: stack.move() });
  }

  check(_seats: readonly Seat[], { netboot }: Addition): void {
    if (netboot) throw new PlumpError('PLUMP_USAGE', 'the nodes of a native lab have no firmware for --netboot');
  }

  /** The machines get this machine's CPUs in turn. */
  async install(seat: Seat, { append = '' }: Addition): Promise<PowerOn> {
    const { files } = this.#parts;
    const { kind, name } = seat;
    if (kind === 'node') this.#nodeCount++;
    const count = Math.min(this.#options.cpus(name) ?? 1, this.#cpus.length);
    const spec = {
      kind,
      name,
      files: files.shared,
      layers: kind === 'head' ? await (this.#headLayers ??= this.#prepareHeads()) : files.nodeLayers,
      append: kind === 'head' ? HEAD_ARGUMENTS : `plumpos.hostname=${name} ${append}`,
      nics: seat.cards.map(({ mac }) => ({ mac, mtu: this.#options.mtu(name) ?? ETHERNET_MTU })),
      switchPid: this.#parts.room.pid,
      cpus: Array.from({ length: count }, () => this.#cpus[this.#nextCpu++ % this.#cpus.length] ?? 0),
    };
    return (speed) => this.#powerOn(seat, spec, speed);
  }

  async cut({ seat, state }: Machine, carrier: boolean): Promise<void> {
    if (state !== 'off') await this.#parts.bridges.cut(seat, carrier);
  }

  cutBetween(first: readonly Seat[], second: readonly Seat[]): Promise<void> {
    return this.#parts.bridges.cutBetween(first, second);
  }

  async mend(machines: readonly Machine[]): Promise<void> {
    const { bridges } = this.#parts;
    await bridges.restorePairs();
    for (const { seat, state, fault } of machines) if (state !== 'off' && fault !== undefined) await bridges.plug(seat);
  }

  async limitLink(machine: Machine, limits: LinkLimits | undefined): Promise<void> {
    const { bridges } = this.#parts;
    await bridges.limit(machine.seat, limits);
    if (machine.state !== 'off' && machine.fault === undefined) await bridges.plug(machine.seat);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#parts.owned.disposeAsync();
  }

  /** An agent measures its speed in CPU time, which a cgroup's limit does not change. So the lab sets the speed. */
  async #powerOn(seat: Seat, spec: Omit<ContainerSpec, 'cgroup'>, speed: number): Promise<LabPc> {
    const { bridges, cgroups } = this.#parts;
    const settingsAt = (fraction: number) => ({ speed: Math.ceil(fraction * STANDARD_SPEED) });
    const append = `${spec.append} plumpos-lab.speed=${settingsAt(speed).speed}`;
    const cgroup = cgroups.child(seat.name);
    const limit = (fraction: number) => cgroup.limit(fraction < 1 ? fraction * spec.cpus.length : undefined);
    await using stack = new AsyncDisposableStack();
    const pc = stack.use(await startContainer({ ...spec, append, cgroup }, this.#options.supplies.signal));
    limit(speed);
    if (seat.kind === 'head') this.#headCgroups.add(cgroup);
    stack.defer(() => void this.#headCgroups.delete(cgroup));
    this.#weighHeads();
    // The cables go first. Dying processes close their connections, which a PC without power does not.
    stack.defer(() => bridges.remove(seat));
    await bridges.plug(seat);
    const owned = stack.move();
    return {
      ...pc,
      async throttle(fraction) {
        limit(fraction);
        // A head that has not joined has no agent.
        await pc.channel
          .request(PATHS.agentSocket, '/v1/ctl', { method: 'POST', body: settingsAt(fraction) })
          .catch(() => {});
      },
      pressPowerButton: async () => void process.kill(pc.pid, POWER_OFF_SIGNAL[seat.kind]),
      [Symbol.asyncDispose]: () => owned.disposeAsync(),
    };
  }

  /**
   * A head works for all nodes, so it weighs as much as the nodes on its CPU together. With more, its own jobs would
   * starve the jobs of those nodes.
   */
  #weighHeads(): void {
    const nodesPerCpu = Math.max(1, Math.floor(this.#nodeCount / this.#cpus.length));
    for (const cgroup of this.#headCgroups) cgroup.weigh(nodesPerCpu);
  }

  async #prepareHeads(): Promise<readonly string[]> {
    const { supplies, image, folder } = this.#options;
    const [base, configuration] = (await headImage(supplies, await labKernel(supplies))).layers;
    await headPrograms(supplies, image, folder);
    return [base, configuration];
  }
}

/** Returns the numbers of the CPUs that this process may run on. */
function allowedCpus(): number[] {
  const [, list = '0'] = /^Cpus_allowed_list:\s*(\S+)/m.exec(readFileSync('/proc/self/status', 'latin1')) ?? [];
  return list.split(',').flatMap((range) => {
    const [first = 0, last = first] = range.split('-').map(Number);
    return Array.from({ length: last - first + 1 }, (_, i) => first + i);
  });
}
