// `--own-hostname`: a name that no other job has, and the /etc/hosts in which the job finds it.
import { PlumpError } from '../../common/base/errors.ts';
import { type HomeMount, MAX_TEXT_BYTES } from '../../common/model/job/job-spec.ts';
import { readBytes } from '../../system/linux/files/read-text.ts';

const HOSTS = '/etc/hosts';
/** Debian gives 127.0.1.1 to home's name, which a reverse lookup would then return. */
const ADDRESS = '127.0.2.1';
/** A label of a host name has at most 63 bytes. */
const MAX_HOME_BYTES = 52;

/** @param random hexadecimal digits. A PID would not do, because a resumed job keeps its name across reboots. */
export function ownHostName(home: string, random: string): { readonly hostName: string; readonly hosts: HomeMount } {
  const hostName = `${home.replace(/\..*/, '').slice(0, MAX_HOME_BYTES)}-j${random.slice(0, 8)}`;
  const text = `${readBytes(HOSTS)}\n${ADDRESS} ${hostName}\n`;
  if (text.length > MAX_TEXT_BYTES)
    throw new PlumpError('PLUMP_REFUSED', `--own-hostname needs an ${HOSTS} of less than ${MAX_TEXT_BYTES} bytes`);
  return { hostName, hosts: { path: HOSTS, readOnly: true, noexec: true, text } };
}
