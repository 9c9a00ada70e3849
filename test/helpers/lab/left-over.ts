// Finds resources that ended jobs have leaked on the members of a lab.

import type { LabUnderTest } from './lab.ts';

/**
 * Checks every member for guests, its own jobs, and file servers and clients. `ip` is called by path, because a node's shell would use
 * the busybox applet, which does not support namespaces.
 */
const CHECKS = [
  'ls /run/plumpos/guests | sed "s/^/guest /"',
  'ls /run/netns | sed -n "s/^j/network namespace j/p"',
  'ls -d /sys/fs/cgroup/plumpos-jobs/*/ 2>/dev/null | sed "s/^/cgroup /"',
  'grep -o "/run/plumpos/guests[^ ]*" /proc/mounts | sed "s/^/mount /"',
  'pidof criu | sed "s/^/criu /"',
  '/usr/bin/ip -n plumpos -o link | grep -o " v[0-9a-f]*-[0-9]*" | sed "s/^/cable/"',
  '/usr/bin/ip -n plumpos -4 route show table all | grep -oE "\\b24[0-9]([.][0-9]+){3}" | sed "s/^/route to /"',
  'ls /run/plumpos/relay 2>/dev/null | sed -n -e "s/^in-/entry of the relay &/p" -e "s/^out-/entry of the relay &/p"',
  'ls /run/plumpos/jobs /var/lib/plumpos/jobs 2>/dev/null | sed -n "s/[.]json.*/ in the journal/p"',
  'pidof homefs | sed "s/^/homefs /"',
  'ls /run/plumpos/files | sed "s/^/files of a home /"',
];
/** Finds processes of alice, who has no account on a node. */
const NODE_CHECK = 'grep -l "^Uid:.1000" /proc/[0-9]*/status 2>/dev/null | sed "s/^/process /"';
const SERVES_FILES = 'grep -qs token /run/plumpos/file-servers.json';
const HAS_LANES = 'ls /run/plumpos/guests | grep -q .';
/**
 * Ends a home's lanes and grants. Its hosts would otherwise keep their caches for an hour. A home polls the setting, so
 * it must stay at 0 until they have ended.
 */
const END_LINGER = 'plumpos ctl set linger 0 >/dev/null && echo changed';
const WAIT_SECONDS = 180;

/** Waits until the members have cleaned up, and returns what is still there at the timeout. */
export async function leftOver(
  lab: LabUnderTest,
  { home, nodes }: { readonly home?: string; readonly nodes: readonly string[] },
): Promise<string[]> {
  const changed: string[] = [];
  const ofMember = async (member: string): Promise<string[]> => {
    // A node may have been a home too.
    const lingers = member === home ? `${SERVES_FILES} || ${HAS_LANES}` : SERVES_FILES;
    const isChanged = (await lab.on(member, 'sh', '-c', `if ${lingers}; then ${END_LINGER}; fi`)) !== '';
    if (isChanged) changed.push(member);
    const script = [...CHECKS, ...(member === home ? [] : [NODE_CHECK]), 'true'].join('; ');
    const check = () => lab.on(member, 'sh', '-c', script);
    const text = await lab.poll(check, (found) => found === '', WAIT_SECONDS);
    return text.split('\n').flatMap((line) => (line === '' ? [] : [`${line} on ${member}`]));
  };
  const left = await Promise.all([home ?? [], nodes].flat().map(ofMember));
  for (const member of changed) await lab.on(member, 'plumpos', 'ctl', 'set', 'linger', '30');
  return left.flat();
}
