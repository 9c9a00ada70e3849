// Judges the AppArmor profile or SELinux context of a process.

const UNCONFINED = /^(|kernel|_|unconfined|.* \(unconfined\)|\w+:\w+:unconfined(_service)?_t(:.*)?)$/;

/** AppArmor attaches a profile that forbids nothing to some programs, such as stress-ng on Ubuntu. */
export function isConfining(label: string): boolean {
  return !UNCONFINED.test(label);
}
