/* Covers home's files for a trial restore, so that whatever CRIU changes, locks or binds stays in memory. */
#ifndef SHIM_OVERLAY_H
#define SHIM_OVERLAY_H

/*
 * Mounts an overlay on the directory that `lower` refers to, or a stand-in on the file. `paths` lists what CRIU is
 * expected to change below it. They are relative, and separated by two slashes. A path that ends in
 * `/./MODE:UID:GID` gets a stand-in with those attributes if the file is missing. Returns -1 with errno.
 */
int overlay_cover(int lower, char *paths);

#endif
