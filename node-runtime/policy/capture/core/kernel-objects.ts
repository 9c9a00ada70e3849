// The descriptors without a file that a copy can make anew: eventfd, signalfd, timerfd, epoll and unused sockets.
import { obstacle, type Obstacle } from '../../../common/model/obstacles/obstacle.ts';
import { fieldOf, maskOf } from './confinement.ts';
import { type Descriptor, OPEN, type ProcessTree } from './process.ts';
import { callsOf, littleEndian, type Step, step } from './step.ts';
import { CLOCKS } from './timers.ts';

const EPOLL_CTL_ADD = 1;

export function kernelObjectObstacle(descriptor: Descriptor, tree: ProcessTree): Obstacle | undefined {
  const { fd, target, info, pid } = descriptor;
  if (target === 'anon_inode:[eventfd]')
    return fieldOf(info, 'eventfd-semaphore') === '' ? obstacle('old-eventfd') : undefined;
  if (target === 'anon_inode:[signalfd]') return undefined;
  if (target === 'anon_inode:[timerfd]')
    return CLOCKS.includes(Number(fieldOf(info, 'clockid'))) ? undefined : obstacle('alarm-timer', { fd });
  if (target !== 'anon_inode:[eventpoll]')
    return (
      obstacleOfObject(target) ??
      obstacle('other-descriptor', { fd, name: target.replace(/^anon_inode:\[?(.*?)\]?$/, '$1') })
    );
  const own = tree.find((process) => process.pid === pid)?.descriptors ?? [];
  const isOpen = ({ watched, inode }: EpollEntry) =>
    own.some((other) => other.fd === watched && BigInt(fieldOf(other.info, 'ino')) === inode);
  return epollEntries(descriptor).every(isOpen) ? undefined : obstacle('stale-epoll', { fd });
}

/** The obstacle for the kernel objects that have a remedy, whether they are open or mapped. */
export function obstacleOfObject(name: string): Obstacle | undefined {
  if (name === 'anon_inode:inotify') return obstacle('inotify');
  if (name === 'anon_inode:[io_uring]') return obstacle('io-uring');
  return name === 'anon_inode:[pidfd]' ? obstacle('pidfd') : undefined;
}

/** A descriptor that an epoll instance watches. */
interface EpollEntry {
  readonly watched: number;
  readonly events: number;
  readonly data: bigint;
  readonly inode: bigint;
}

function epollEntries({ info }: Descriptor): EpollEntry[] {
  return [...info.matchAll(/^tfd:\s*(\d+) events:\s*(\w+) data:\s*(\w+).* ino:(\w+)/gm)].map((match) => ({
    watched: Number(match[1]),
    events: Number(`0x${match[2]}`),
    data: BigInt(`0x${match[3]}`),
    inode: BigInt(`0x${match[4]}`),
  }));
}

/** The steps in which the copy of `pid` creates the object, which gets the descriptor `fd`. */
export function kernelObjectSteps(pid: number, descriptor: Descriptor, fd: number): Step[] {
  const { target, flags, info, socket } = descriptor;
  const what = `recreating ${target}`;
  const [call, nonBlocking] = [callsOf(pid, what), flags & OPEN.nonBlocking];
  if (socket !== undefined && 'unused' in socket) {
    const [domain, type] = socket.unused;
    return [call('socket', domain, type | nonBlocking, 0), step(what, 'socket', descriptor.pid, descriptor.fd, fd)];
  }
  if (target === 'anon_inode:[eventpoll]') return [call('epoll_create1', 0)];
  if (target === 'anon_inode:[signalfd]')
    return [call('signalfd4', -1, littleEndian(8, maskOf(info, 'sigmask')), 8, nonBlocking)];
  if (target === 'anon_inode:[timerfd]')
    return [
      call('timerfd_create', Number(fieldOf(info, 'clockid')), nonBlocking),
      step(what, 'timerfd', descriptor.pid, descriptor.fd, fd),
    ];
  const count = maskOf(info, 'eventfd-count');
  return [
    call('eventfd2', 0, nonBlocking | Number(fieldOf(info, 'eventfd-semaphore'))),
    ...(count === 0n ? [] : [call('write', fd, littleEndian(8, count), 8)]),
  ];
}

/** The steps that fill an epoll instance, once its process has all of its descriptors. */
export function watchSteps(descriptor: Descriptor): Step[] {
  const call = callsOf(descriptor.pid, 'restoring its descriptors');
  return epollEntries(descriptor).map(({ watched, events, data }) =>
    call('epoll_ctl', descriptor.fd, EPOLL_CTL_ADD, watched, littleEndian(4, events) + littleEndian(8, data)),
  );
}
