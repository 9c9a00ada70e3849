// Selects the packages that a program needs at run time, from those that apt would install with it.

/** The fields of a package that matter here, as dpkg-deb prints them. */
export interface Relations {
  readonly name: string;
  readonly depends: string;
  readonly provides: string;
}

/** Install scripts and init systems use these. Neither runs on a node, and they would pull in Perl, PAM or systemd. */
const FOR_INSTALLATION = new Set([
  'adduser',
  'passwd',
  'debconf',
  'cdebconf',
  'ucf',
  'dpkg',
  'init-system-helpers',
  'lsb-base',
  'sysvinit-utils',
  'systemd',
  'systemd-sysv',
  'systemd-standalone-sysusers',
  'systemd-standalone-tmpfiles',
  'runit-helper',
]);

/** The terminal descriptions are an essential package, which no package declares. */
export const IMPLIED: Readonly<Record<string, string>> = { libtinfo6: 'ncurses-base' };

/** Returns the named packages and what they depend on, sorted. Of alternatives it takes the first that is available. */
export function runtimeDependencies(names: readonly string[], available: readonly Relations[]): string[] {
  const providerOf = (wanted: string) =>
    available.find(({ name }) => name === wanted) ??
    available.find(({ provides }) => namesIn(provides).includes(wanted));
  const selected = new Set(names);
  // The loop also visits the entries that it adds.
  for (const name of selected)
    for (const alternatives of [...(providerOf(name)?.depends.split(',') ?? []), IMPLIED[name] ?? '']) {
      const chosen = namesIn(alternatives).flatMap((wanted) => providerOf(wanted)?.name ?? [])[0];
      if (chosen !== undefined && !FOR_INSTALLATION.has(chosen)) selected.add(chosen);
    }
  return [...selected].toSorted();
}

/** `a:any (>= 1) | b, c` gives a, b and c. */
function namesIn(relations: string): string[] {
  return relations.split(/[,|]/).flatMap((relation) => /[a-z0-9][a-z0-9+.-]*/.exec(relation)?.[0] ?? []);
}
