// The LAN ports that are used only before a PC has joined.

export const BOOT_PORTS = {
  /** UDP: a node waits here for `plumpos admit`, for as long as it has no key. */
  admit: 7910,
  /** TCP: the default port on which `plumpos serve` offers the large files by HTTP. */
  serve: 7911,
} as const;
