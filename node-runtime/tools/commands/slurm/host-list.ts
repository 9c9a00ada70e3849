// Expands Slurm's lists of host names, such as `n[01-03,7],head`.
import { bracketListOf, usage } from './getopt.ts';

const MAX_NAMES = 4096;

/** @throws PlumpError PLUMP_USAGE */
export function expandHostList(list: string): string[] {
  const invalid = (why: string) => usage(`Invalid hostlist '${list}': ${why}`);
  const tooLong = () => invalid(`it has more than ${MAX_NAMES} names`);
  const numbersIn = (range: string): string[] => {
    const [, first, last = first] = /^(\d{1,9})(?:-(\d{1,9}))?$/.exec(range) ?? [];
    const count = Number(last) - Number(first) + 1;
    if (first === undefined || count < 1) throw invalid('write it as n1,n2 or n[1-4,7]');
    if (count > MAX_NAMES) throw tooLong();
    return Array.from({ length: count }, (_, offset) => `${Number(first) + offset}`.padStart(first.length, '0'));
  };
  const expand = (item: string): string[] => {
    const [, prefix, ranges, rest = ''] = /^([^[\]]*)\[([^\]]*)\](.*)$/s.exec(item) ?? [];
    if (ranges === undefined && /[[\]]/.test(item)) throw invalid('a bracket has no partner');
    if (ranges === undefined) return [item];
    const [numbers, endings] = [ranges.split(',').flatMap(numbersIn), expand(rest)];
    if (numbers.length * endings.length > MAX_NAMES) throw tooLong();
    return numbers.flatMap((number) => endings.map((ending) => `${prefix}${number}${ending}`));
  };
  const names = bracketListOf(list).flatMap(expand);
  if (names.length > MAX_NAMES) throw tooLong();
  return names;
}
