// The files in /run/hpc/admin: this member's settings under their openMosix names.
import { PlumpError } from '../../../common/base/errors.ts';
import { filesIn, type HpcFile, parseSwitch, parseWholeNumber } from './hpc-file.ts';

/** The settings that the files show. */
export interface HpcSettings {
  readonly block?: boolean | undefined;
  readonly stay?: boolean | undefined;
  readonly lstay?: boolean | undefined;
  readonly quiet?: boolean | undefined;
  readonly brought?: boolean | undefined;
  readonly decaySeconds: number;
  readonly slowDecay: number;
  readonly fastDecay: number;
}

/** The action that a write to an admin file requests. */
export type AdminRequest =
  { readonly set: Readonly<Record<string, boolean | number>> } | { readonly sweep: 'expel' | 'bring' };

/** The numeric files and the setting behind each. */
const NUMBERS: Readonly<Record<string, 'speed' | 'decaySeconds' | 'slowDecay' | 'fastDecay'>> = {
  speed: 'speed',
  'decay-interval': 'decaySeconds',
  'slow-decay': 'slowDecay',
  'fast-decay': 'fastDecay',
};

/** Returns the files of admin/. */
export function adminFiles(settings: HpcSettings, speed: number, number: number, version: string): HpcFile[] {
  const bit = (on: boolean | undefined) => Number(on === true);
  const { block, stay, lstay, quiet, brought, decaySeconds, slowDecay, fastDecay } = settings;
  const switches = { block: bit(block), stay: bit(stay), lstay: bit(lstay), quiet: bit(quiet) };
  const actions = { bring: bit(brought), expel: 0 };
  const numbers = { speed, 'decay-interval': decaySeconds, 'slow-decay': slowDecay, 'fast-decay': fastDecay };
  return [
    ...filesIn('admin', { ...switches, ...actions, ...numbers }, 0),
    ...filesIn('admin', { mospe: number, version: `PlumpOS ${version}` }),
  ];
}

/** Parses a write to an admin file. @throws PlumpError PLUMP_USAGE if the value is invalid or the file is read-only */
export function adminRequest(name: string, value: string): AdminRequest {
  const number = NUMBERS[name];
  if (number !== undefined) return { set: { [number]: parseWholeNumber(value) } };
  const on = name === 'mospe' || parseSwitch(value);
  switch (name) {
    case 'block':
    case 'stay':
    case 'quiet':
      return { set: { [name]: on } };
    case 'lstay':
      return { set: on ? { lstay: true } : { lstay: false, brought: false } };
    case 'bring':
      return on ? { sweep: 'bring' } : { set: { brought: false } };
    case 'expel':
      return on ? { sweep: 'expel' } : { set: {} };
    case 'mospe':
      throw new PlumpError('PLUMP_USAGE', 'the member number is assigned automatically', {
        hint: "'plumpos leave' takes it out of the cluster",
      });
    default:
      throw new PlumpError('PLUMP_USAGE', `admin/${name} is read-only`);
  }
}
