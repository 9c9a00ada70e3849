// The paths of PlumpOS's own C programs.
import { existsSync } from 'node:fs';

/** On a head the programs are in `bin` of its tree. On a node they are next to the agent. */
function nativeProgram(name: string): string {
  const onHead = `/usr/lib/plumpos/bin/${name}`;
  return existsSync(onHead) ? onHead : `/usr/lib/plumpos/${name}`;
}

export const SHIM = nativeProgram('shim');
/** A node has this one only on the PATH. */
export const PLUMPOS = [nativeProgram('plumpos')].find((file) => existsSync(file)) ?? '/usr/bin/plumpos';
export const CAPTURE = nativeProgram('capture');
export const FREEZE = nativeProgram('freeze');
export const GUARD = nativeProgram('guard');
export const HOMEFS_PROGRAM = nativeProgram('homefs');
export const LOG_GATE = nativeProgram('log-gate');
export const MFS_PROGRAM = nativeProgram('mfs');
export const CRIU_PROBE = nativeProgram('criu-probe');
export const CALIBRATE = nativeProgram('calibrate');
export const STRESS_LOAD = nativeProgram('stress-load');
