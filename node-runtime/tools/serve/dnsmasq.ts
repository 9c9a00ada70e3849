// Runs dnsmasq for as long as this process lives.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { PlumpError } from '../../common/base/errors.ts';

/** The account that dnsmasq and this process continue as. */
export const NOBODY = { name: 'nobody', id: 65_534 } as const;

/**
 * A parent-death signal would be cleared when dnsmasq changes its user. This shell kills it instead once our end of
 * the shell's input closes, even after SIGKILL. It drops root too when it reads the line that says dnsmasq has.
 */
const KEEPER = `"$@" </dev/null & exec 2>&-
read -r _ || { kill $!; exit; }
exec setpriv --reuid=${NOBODY.id} --regid=${NOBODY.id} --clear-groups sh -c 'read -r _; kill "$0"' $!`;

/** A running dnsmasq. Disposing it waits until it has exited. */
export interface Dnsmasq extends AsyncDisposable {
  /** Resolves with the error to report if it exits by itself. */
  readonly failure: Promise<PlumpError>;
}

/**
 * Returns when dnsmasq has opened its ports and dropped root.
 * @param onLine receives each line of its log, without the time
 * @throws PlumpError PLUMP_BUSY if one of its ports is in use, or PLUMP_TOOL
 */
export async function startDnsmasq(command: readonly string[], onLine: (line: string) => void): Promise<Dnsmasq> {
  // Its own session keeps Ctrl-C from killing the shell before dnsmasq.
  const keeper = spawn('/bin/sh', ['-c', KEEPER, 'plumpos-serve', ...command], {
    detached: true,
    cwd: '/',
    env: { PATH: '/usr/sbin:/usr/bin:/sbin:/bin', LC_ALL: 'C' },
    stdio: ['pipe', 'ignore', 'pipe'],
  });
  keeper.stdin.on('error', () => {});
  const started = Promise.withResolvers<undefined>();
  let lastLine = 'it gave no reason';
  const lines = createInterface(keeper.stderr).on('line', (text) => {
    lastLine = text.replace(/^.*?(dnsmasq[\w-]*(?:\[\d+\])?: )/, '$1');
    if (lastLine.includes('TFTP root is')) started.resolve(undefined);
    onLine(lastLine);
  });
  const failure = once(lines, 'close').then(() => explain(lastLine));
  const stop = async () => {
    keeper.stdin.end();
    await failure;
  };
  const error = await Promise.race([started.promise, failure]);
  if (error !== undefined) return stop().then(() => Promise.reject(error));
  keeper.stdin.write('\n');
  return { failure, [Symbol.asyncDispose]: stop };
}

function explain(line: string): PlumpError {
  if (!line.includes('Address already in use') && !line.includes('Address in use'))
    return new PlumpError('PLUMP_TOOL', `dnsmasq has exited: ${line}`);
  const ports = line.includes('DHCP') ? 'UDP port 67 or 4011 (DHCP)' : 'UDP port 69 (TFTP)';
  return new PlumpError('PLUMP_BUSY', `${ports} is in use by another program on this machine`, {
    hint: "'sudo ss -ulpn' names it; stop it while you serve",
  });
}
