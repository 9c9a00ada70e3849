// Saves the members that this machine has seen since it booted, so that the next agent knows them too.
import { boolean, integer, list, object, text } from '../../common/base/decoder.ts';
import type { Log } from '../../common/base/log.ts';
import { messageOf } from '../../common/base/errors.ts';
import type { MemberMemory } from './core/hosts/host-liveness.ts';
import { saveState, loadState } from '../../system/linux/files/state-file.ts';

const decode = list(object({ overlay: text(), macs: list(text()), booted: integer(), name: text(), left: boolean }));

export function memberFile(file: string, log: Log): MemberMemory {
  return {
    load() {
      return new Map((loadState(file, decode, log) ?? []).map(({ overlay, ...seen }) => [overlay, seen]));
    },
    save(members) {
      try {
        saveState(
          file,
          [...members].map(([overlay, seen]) => ({ overlay, ...seen })),
        );
      } catch (error) {
        log.warn(`cannot save the list of known members: ${messageOf(error)}`);
      }
    },
  };
}
