// Handles the AppArmor profiles and SELinux contexts of a guest's tasks, which CRIU cannot restore on a node.
import { readFileSync, writeFileSync } from 'node:fs';
import { isConfining } from '../../../common/model/job/security-label.ts';
import { inProcess, obstacle } from '../../../common/model/obstacles/obstacle.ts';
import { coreImages } from '../../../system/criu/core-images.ts';
import { withoutLabels } from '../../../system/criu/wire/without-labels.ts';
import { readLabel, readTask } from '../../../system/linux/process/task-facts.ts';
import type { GuestHook } from '../guest-hook.ts';

/** A label that confines a task keeps the job here. The others are removed from the images. */
export const LABELS_HOOK: GuestHook = {
  obstacles(guest) {
    // The agent's own label, as in a container, is not the program's. The restoring agent gives it its own.
    const inherited = readLabel(process.pid);
    return guest.cgroup.pids().flatMap((pid) => {
      const label = readLabel(pid);
      const task = label !== inherited && isConfining(label) ? readTask(pid) : undefined;
      return task === undefined ? [] : inProcess(obstacle('security-module', { label }), task.name, task.pid);
    });
  },
  beforeDump: (guest) => (dump) => {
    // CRIU records the first word of a label, unless that is "unconfined".
    const names = new Set(guest.cgroup.pids().map((pid) => readLabel(pid).split(' ')[0] ?? ''));
    if ([...names].every((name) => ['', 'kernel', 'unconfined'].includes(name))) return dump;
    for (const file of coreImages(guest.paths.images).values())
      writeFileSync(file, withoutLabels(readFileSync(file), names));
    return dump;
  },
};
