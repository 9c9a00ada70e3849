// Records with a checkpoint whether its job has a TCP connection to a program outside of it.
import { readText } from '../../../system/linux/files/read-text.ts';
import { readDescriptors } from '../../../system/linux/process/task-facts.ts';
import type { GuestHook } from '../guest-hook.ts';

/** A socket can send while it is established, and also once its peer has shut its own side down. */
const SENDING_STATES = new Set(['01', '08']);
const INODE_COLUMN = 9;
/** An IPv4 address has this prefix in the table of IPv6 sockets. */
const MAPPED = /^0{16}FFFF0000/;

export const CONNECTIONS_HOOK: GuestHook = {
  beforeDump: (guest, to) => (dump) => {
    const { pid } = guest.record;
    const port = to.checkpoint === undefined || pid === undefined ? undefined : outsidePort(pid);
    return port === undefined ? dump : { ...dump, outsidePort: port };
  },
};

/** The shim stands in for the programs on home's loopback. */
function outsidePort(shim: number): number | undefined {
  const shims = new Set(readDescriptors(shim).map(({ target }) => target));
  const rows = ['tcp', 'tcp6'].flatMap((table) => readText(`/proc/${shim}/net/${table}`).split('\n').slice(1, -1));
  const sockets = rows
    .map((row) => row.trim().split(/\s+/))
    .filter((columns) => !shims.has(`socket:[${columns[INODE_COLUMN]}]`))
    .map(([, local = '', remote = '', state]) => ({
      local: local.replace(MAPPED, ''),
      remote: remote.replace(MAPPED, ''),
      state,
    }));
  const own = new Set(sockets.map(({ local, remote }) => `${local} ${remote}`));
  const outside = sockets.find(
    ({ local, remote, state }) => SENDING_STATES.has(state ?? '') && !own.has(`${remote} ${local}`),
  );
  return outside && Number.parseInt(outside.remote.slice(-4), 16);
}
