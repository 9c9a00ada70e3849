// Checks that the programs of the 32-bit image contain no instruction that a 586 lacks. QEMU would not show all of
// them: it accepts long NOPs on every CPU model.
import { PlumpError } from '#runtime/common/base/errors.ts';
import { hashFile } from '../../cache/hash-files.ts';
import type { StepCache } from '../../cache/step-cache.ts';
import type { CrossTools } from '../../host/cross-tools.ts';

/**
 * The additions of the Pentium Pro and its successors that compilers emit, in objdump's spelling. `pause` and `tzcnt`
 * are allowed, because a 586 runs them as `nop` and `bsf`. So are `ldmxcsr` and `stmxcsr`, which musl runs only after
 * it has found SSE, and `xgetbv`, which the shim runs only if CPUID offers it.
 */
const NEWER_MNEMONICS =
  /^(f?cmov\w+|fu?comip?|nop[lw]|endbr32|fisttp\w*|fx(save|rstor)|prefetch\w*|[lms]fence|clflush\w*|movnti\w*|movbe\w*|popcnt\w*|lzcnt\w*|crc32\w*|rd(pmc|rand|seed|tscp)|sysenter|f?emms|andn|bextr|bls[imr]\w*|bzhi|mulx|pdep|pext|rorx|s[ah][lr]x|ad[co]x)$/;
/** The registers of MMX, SSE and AVX. */
const NEWER_REGISTERS = /%[xyz]?mm\d/;

/** Returns each line of a disassembly whose instruction a 586 lacks, as `INSTRUCTION at ADDRESS`. */
function newerInstructions(disassembly: string): string[] {
  return [...disassembly.matchAll(/^ *([0-9a-f]+):\t(.+)$/gm)].flatMap(([, address, line = '']) => {
    // Prefixes such as `cs` and `data16` come before the mnemonic. A symbol's name is in angle brackets.
    const words = line.replace(/<.*/, '').trim().split(/\s+/);
    const isNewer = NEWER_REGISTERS.test(line) || words.some((word) => NEWER_MNEMONICS.test(word));
    return isNewer ? [`${words.join(' ')} at 0x${address}`] : [];
  });
}

/**
 * Scans programs, given by their names in messages. A program that has passed is not scanned again.
 * @returns why a program had to be scanned, or undefined if none had.
 * @throws PlumpError PLUMP_TOOL naming the first program that would not run on a 586.
 */
export async function scanPrograms(
  cache: StepCache,
  cross: Pick<CrossTools, 'run'>,
  programs: ReadonlyMap<string, string>,
): Promise<string | undefined> {
  let why: string | undefined;
  for (const [name, file] of programs) {
    const inputs = { program: await hashFile(file), rules: [NEWER_MNEMONICS.source, NEWER_REGISTERS.source] };
    const result = await cache.result('scan', inputs, async () => {
      const args = ['--disassemble', '--no-show-raw-insn', file];
      const { stdout } = await cross.run('i686-linux-gnu-objdump', args, { maxBuffer: 512e6 });
      if (!stdout.includes('file format elf32-i386'))
        throw new PlumpError('PLUMP_TOOL', `${name} is not a 32-bit program`);
      const found = newerInstructions(stdout);
      if (found.length > 0)
        throw new PlumpError('PLUMP_TOOL', `${name} would not run on a 586: it has ${found[0]}${andMore(found)}`, {
          hint: "it may use a part of Debian's libgcc, which is compiled for the 686",
        });
    });
    why ??= result.why;
  }
  return why;
}

function andMore({ length }: readonly string[]): string {
  return length > 1 ? ` and ${length - 1} more such instructions` : '';
}
