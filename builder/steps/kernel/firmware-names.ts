// Maps the firmware that drivers declare to the files that they really load.
import { globSync, statSync } from 'node:fs';
import path from 'node:path';

const IWLWIFI = /^(iwlwifi-.+)-(\d+)\.ucode$/;
/** The chips of laptops, whose drivers declare only some of their files, or none. */
const WHOLE_DIRECTORIES = ['ath10k/{QCA6174,QCA9377}', 'ath11k/{QCA2066,QCA6390,WCN6855}', 'ath12k/WCN7850', 'rtlwifi'];

/** Returns further patterns for Wi-Fi cards. @param directories the firmware directories of the packages */
export function undeclaredFirmware(declared: readonly string[], directories: readonly string[]): string[] {
  const parsed = (names: readonly string[]) =>
    names.map((name) => IWLWIFI.exec(name)).filter((match) => match !== null);
  const known = parsed(declared);
  // Each family of chips has its own newest version. The driver counts down from there, and never tries a newer one.
  const familyOf = (chip = '') => chip.split('-')[1];
  const newestFor = (chip: string) => {
    const relatives = known.filter(([, name]) => familyOf(name) === familyOf(chip));
    return Math.max(0, ...(relatives.length > 0 ? relatives : known).map(([, , version]) => Number(version)));
  };
  const chips = new Set(
    parsed(directories.flatMap((cwd) => globSync('iwlwifi-*.ucode', { cwd }))).map(([, chip = '']) => chip),
  );
  const others = [...chips].filter((chip) => !known.some(([, name]) => name === chip));
  return [
    ...WHOLE_DIRECTORIES.map((directory) => `${directory}/**/*`),
    ...others.toSorted().map((chip) => `${chip}-${newestFor(chip)}.ucode`),
  ];
}

/** Returns the files that satisfy a driver's entry, each with its source in a package's directory. */
export function firmwareFor(pattern: string, cwd: string): (readonly [file: string, source: string])[] {
  const isFile = (name: string) => statSync(path.join(cwd, name), { throwIfNoEntry: false })?.isFile() === true;
  // Debian installs this file through its alternatives. Every kernel trusts the signature of the upstream one.
  if (pattern.startsWith('regulatory.db'))
    return isFile(`${pattern}-upstream`) ? [[pattern, `${pattern}-upstream`]] : [];
  // iwlwifi names the newest version that it knows, and falls back to older ones. It also loads a .pnvm file.
  const [, chip, newest = '0'] = IWLWIFI.exec(pattern) ?? [];
  const versions = Array.from({ length: Number(newest) }, (_, age) => `${chip}-${Number(newest) - age}.ucode`);
  const names = chip === undefined ? globSync(pattern, { cwd }) : [versions.find(isFile) ?? '', `${chip}.pnvm`];
  return names.filter(isFile).map((name) => [name, name]);
}
