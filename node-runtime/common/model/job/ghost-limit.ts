// The limit for ghosts, which is CRIU's word for deleted files that are still open.

/** CRIU copies deleted open files ("ghost files") into the image, each up to this size. */
export const GHOST_LIMIT_MB = 128;
