// The packages, excluded files and masked units of the Debian that the lab's heads run.

/**
 * The packages of a typical developer's PC. The list includes the essential packages, which apt assumes are installed.
 * Dependencies are added later.
 */
export const HEAD_PACKAGES: readonly string[] = words(`
  base-files base-passwd bash bsdutils coreutils dash debianutils diffutils dpkg findutils grep gzip hostname
  init-system-helpers libc-bin login mount ncurses-base ncurses-bin passwd perl-base sed sysvinit-utils tar
  usr-is-merged util-linux apt debian-archive-keyring systemd-sysv dbus udev kmod libpam-systemd netbase
  iproute2 iputils-ping nftables openssh-server procps psmisc sudo less gcc libc6-dev make python3
  perl nodejs tmux vim-tiny criu zstd e2fsprogs btrfs-progs nfs-kernel-server autofs bindfs libnss-systemd
`);

/** A desktop has NetworkManager instead of systemd-networkd, a firewall and security modules, but no display. */
export const HEAD_KINDS = ['server', 'desktop'] as const;
export type HeadKind = (typeof HEAD_KINDS)[number];

export const DESKTOP_PACKAGES: readonly string[] = [...HEAD_PACKAGES, 'network-manager', 'ufw', 'apparmor'];

/** Returns whether a file is left out of the root. This saves 60 MB of documentation and translations. */
export function leftOut(path: string): boolean {
  return /^usr\/share\/(doc|man|locale|info|lintian|doc-base|bug)\/./.test(path);
}

/** Units that slow down the boot and are useless in a lab. Kernel arguments mask them, so the root stays standard. */
export const MASKED_UNITS: readonly string[] = words(`
  apt-daily.timer apt-daily-upgrade.timer dpkg-db-backup.timer e2scrub_all.timer fstrim.timer
  e2scrub_reap.service systemd-timesyncd.service systemd-random-seed.service nftables.service
  systemd-journal-flush.service systemd-update-utmp.service systemd-update-utmp-runlevel.service
  rpcbind.service rpcbind.socket run-rpc_pipefs.mount nfs-client.target rpc-statd-notify.service getty.target
  nfs-server.service nfs-blkmap.service proc-fs-nfsd.mount autofs.service
  systemd-networkd-wait-online.service systemd-pstore.service modprobe@drm.service
  modprobe@efi_pstore.service modprobe@dm_mod.service modprobe@loop.service systemd-binfmt.service
`);

function words(text: string): string[] {
  return text.trim().split(/\s+/);
}
