// The paths of PlumpOS's own C programs.
import { existsSync } from 'node:fs';
import { PROGRAM_TREE } from './program-tree.ts';

/** On a head the programs are in `bin` of its tree. On a node they are next to the agent. */
function nativeProgram(name: string): string {
  const onHead = `${PROGRAM_TREE}/bin/${name}`;
  return existsSync(onHead) ? onHead : `${PROGRAM_TREE}/${name}`;
}

export const SHIM = nativeProgram('shim');
/** A node has this one only on the PATH. */
export const PLUMPOS = [nativeProgram('plumpos')].find((file) => existsSync(file)) ?? '/usr/bin/plumpos';
export const CAPTURE = nativeProgram('capture');
export const FREEZE = nativeProgram('freeze');
export const GUARD = nativeProgram('guard');
export const HOMEFS_PROGRAM = nativeProgram('homefs');
export const LOG_GATE = nativeProgram('log-gate');
export const MOUNT_STORE = nativeProgram('mount-store');
export const MFS_PROGRAM = nativeProgram('mfs');
export const CRIU_PROBE = nativeProgram('criu-probe');
export const CALIBRATE = nativeProgram('calibrate');
export const STRESS_LOAD = nativeProgram('stress-load');
