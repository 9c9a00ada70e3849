// Generates command lines that `plumpos batch` and GNU parallel must answer alike. Where docs/reference/batch.md lists
// a difference, a case either avoids it or gives GNU parallel the form that has the same meaning there.
import type { Fuzz } from '../common/fuzz.ts';
import type { Setup } from './local-batch.ts';

export interface BatchCase extends Setup {
  readonly ours: readonly string[];
  readonly theirs: readonly string[];
  /** Whether the batch may refuse an argument with special characters. */
  readonly mayRefuse?: boolean;
}

/** Options, and the lists that follow the command. */
interface Input extends Setup {
  readonly options: readonly string[];
  readonly lists: readonly string[];
  /** The same lists without the arguments that have no partner in a linked list. */
  readonly pairedLists?: readonly string[];
  /** What may stand in braces to select one argument: positions or names. */
  readonly columns: readonly string[];
  /** Whether {} is always a single argument. */
  readonly isSingle: boolean;
}

const NAMES = ['a', 'b.txt', 'dir/c.tar.gz', '/top/x.y/z', '.rc', '42', 'café à', '日本', 'two  words', ' padded '];
const HOSTILE = [
  '$(touch oops)',
  '`touch oops`',
  "'; touch oops; '",
  '"; touch oops; "',
  'a[$(touch oops)]',
  'x;touch oops;',
  '\\";touch oops;#',
  '>oops',
  '| cat',
  '&',
  "it's",
  'say "hi"',
  'back\\slash',
  'end\\',
  '*',
  '?',
  '[a-z]',
  '~',
  '$HOME',
  '${1}',
  '{}',
  '{1}',
  '{a,b}',
  '#',
  '!',
  '-n',
  '--help',
  '%s',
  'x=y',
  '$&',
  'END',
  'a,b',
  'a;b',
  '../up',
  'a\tb',
];
/** These need -0. */
const NOT_LINES = ['', 'two\nlines', 'last\n', '\nEND\n'];
const MODIFIERS = ['', '', '', '.', '/', '//', '/.'];

/** Each @ is a placeholder of any number of words. */
const COMMANDS = [
  'printf %s: @ @',
  'printf %s:',
  "printf '<%s>\\n' @ $PARALLEL_SEQ | cat",
  "# it's a comment\nprintf %s: @ # and isn't this one",
  'f() { printf %s: "$@" @ ; }; f other',
  'set -- x y; shift; printf %s: "$@" @',
  '. ./lib.sh; printf %s: @ "$count"',
  'printf %s: "$(printf %s: @ )" "`printf %s: {#}`"',
  'for w in @ ; do printf "<%s>" "$w"; done',
  'printf %s: @ >out.{#}; echo {#} >&2',
  'test $(( {#} % 2 )) = 1 && printf %s: @',
  'show @ {#}',
];
/** Each @ is a placeholder of one word. GNU parallel adds quotes inside quotes, so it gets the second form. */
const ONE_WORD_COMMANDS = [
  ['x=@; printf %s: "$x"'],
  ['case @ in *a*) echo a;; *) echo other;; esac'],
  ['printf %s {#} > ./"{#}"@.out'],
  ['printf %s: "a @ b"', 'printf %s: "a "@" b"'],
  ["printf %s: 'a @ b'", "printf %s: 'a '@' b'"],
  ['cat <<END\n"@" $PARALLEL_SEQ\nEND', `printf '"%s" %s\\n' @ $PARALLEL_SEQ`],
  ["cat <<'END'\n$x \\ '@'\nEND", `printf "\\$x \\\\\\\\ '%s'\\n" @`],
  ['printf %s: "${unset:-@}"', 'printf %s: @'],
];
/** A shell reads each @ a second time. GNU parallel would often run it there, so it gets {@link READ_ONCE}. */
const READ_TWICE = [
  'trap "printf %s: @" EXIT',
  `trap 'printf %s: "@"' EXIT`,
  `x=@; trap 'printf %s: "$x"' EXIT`,
  'eval printf %s: @',
  `eval "x='@'"; printf %s: "$x"`,
  'sh -c "printf %s: @"',
  `bash -c "eval 'printf %s: @'"`,
  `sh -c 'printf %s: "$1"' sh @`,
  `env A=1 timeout 60 bash -ec 'cd "$PWD"; printf %s: @'`,
  'echo a | xargs sh -c "printf %s: @"',
  'find . -prune -exec sh -c "printf %s: @" \\;',
  'flock . -c "printf %s: @"',
  'sh <<END\nprintf %s: "@"\nEND',
];
/** Like {@link READ_TWICE}, but no quoting is known, so an argument with special characters is refused. */
const UNQUOTABLE = [
  'x=@; eval "printf %s: $x"',
  'f() { sh -c "printf %s: $1"; }; f @',
  'echo printf %s: @ | sh',
  'sh -c \'x=`printf %s: @`; printf %s "$x"\'',
  'PS4=@; printf %s: "$PS4"',
];
const READ_ONCE = 'printf %s: @';
const LIBRARY = { 'lib.sh': 'count=$#; set -- replaced\n' };
const FUNCTION = { 'BASH_FUNC_show%%': '() { local all=("$@"); printf "(%s)" "${all[@]}"; }' };

const bytes = (text: string) => Buffer.from(text).toString('latin1');
const asLines = (names: readonly string[]) => bytes(`${names.join('\n')}\n`);

/** Shortens linked lists to the shortest of them. Each source is a separator with its words or its file. */
function withoutUnpaired(sources: readonly string[][], files: Readonly<Record<string, string[]>>): string[] {
  const groups: string[][][] = [];
  for (const [separator = '', ...words] of sources) {
    if (!separator.endsWith('+')) groups.push([]);
    groups.at(-1)?.push(separator.startsWith('::::') ? words.flatMap((file) => files[file] ?? []) : words);
  }
  if (groups.length === sources.length) return sources.flat();
  return groups.flatMap((group) => {
    const length = Math.min(...group.map((list) => list.length));
    return group.flatMap((list, at) => [at === 0 ? ':::' : ':::+', ...list.slice(0, length)]);
  });
}

export class BatchCases {
  readonly #fuzz: Fuzz;

  constructor(fuzz: Fuzz) {
    this.#fuzz = fuzz;
  }

  next(): BatchCase {
    if (this.#chance(8)) return this.#pipe();
    const results = this.#chance(8);
    // GNU parallel puts jobs with empty or equal arguments into one directory.
    const input = this.#chance(3) ? this.#table(results) : this.#lists(results);
    const grouping = this.#chance(3)
      ? this.#pick([['-n2'], ['-n', '3'], ['-N2'], ['-N', '3'], ['-X'], ['-X', '-n2']])
      : [];
    // GNU parallel's --tag and --dry-run print the cells of a CSV file as Latin-1.
    const [tag, dryRun] = input.options.includes('--csv') ? [[], []] : [['--tag'], ['--dry-run']];
    const output = results ? ['--results', 'res'] : this.#pick([[], [], [], tag, ['--line-buffer'], dryRun]);
    const {
      ours,
      theirs,
      options,
      mayRefuse = false,
    } = this.#command(input, grouping.length > 0, output[0] === '--dry-run');
    const start = ['-k', `-j${1 + this.#fuzz.below(3)}`, ...input.options, ...grouping, ...output, ...options];
    const usesBash = ours.some((word) => word.startsWith('show')) || this.#chance(2);
    const shell = usesBash ? '/bin/bash' : '/bin/sh';
    // While an argument without a partner is unread, GNU parallel does not share a full last job among the CPUs.
    const theirLists = grouping.join(' ') === '-X -n2' ? (input.pairedLists ?? input.lists) : input.lists;
    return {
      ours: [...start, ...ours, ...input.lists],
      theirs: [...start, ...theirs, ...theirLists],
      mayRefuse,
      files: { ...LIBRARY, ...input.files },
      stdin: input.stdin ?? '',
      env: { SHELL: shell, PARALLEL_SHELL: shell, ...(usesBash && FUNCTION) },
    };
  }

  #command(input: Input, isGrouped: boolean, isDryRun: boolean): BatchCase & { options: string[] } {
    const replace = input.options.includes('--header') || !this.#chance(10) ? undefined : this.#pick(['@@', 'ARG']);
    const column = () => (replace === undefined ? `{${this.#pick(input.columns)}${this.#pick(MODIFIERS)}}` : '{#}');
    const all = () => replace ?? `{${this.#pick(MODIFIERS)}}`;
    const options = replace === undefined ? [] : ['-I', replace];
    if (!isGrouped && !isDryRun && this.#chance(2)) {
      const again = [this.#pick(this.#chance(4) ? UNQUOTABLE : READ_TWICE), READ_ONCE];
      const [ours = '', theirs = ours] = this.#chance(2) ? again : this.#pick(ONE_WORD_COMMANDS);
      const word = input.isSingle ? all() : column();
      const filled = (command: string) => [command.replace('@', () => word)];
      return { ours: filled(ours), theirs: filled(theirs), options, mayRefuse: UNQUOTABLE.includes(ours) };
    }
    const word = () =>
      this.#pick(['', '', 'x', '--in=']) + (this.#chance(2) ? all() : column()) + this.#pick(['', '', '.y']);
    if (!isDryRun && this.#chance(8)) {
      const words = ['printf', '%s|', this.#pick(['a b', '$(touch oops)', "it's", '>']), word()];
      return { ours: words, theirs: words, options: [...options, '-q'] };
    }
    const command = [this.#pick(COMMANDS).replace(/(?<= )@/g, word)];
    return { ours: command, theirs: command, options };
  }

  /** One to three lists from words, files and stdin, which are combined or paired. */
  #lists(areDistinct: boolean): Input {
    const count = 1 + Math.floor(this.#fuzz.below(5) / 2);
    const trim = ['--trim', areDistinct || !this.#chance(8) ? 'n' : this.#pick(['l', 'r', 'lr'])];
    const columns = [...Array.from({ length: count }, (_, at) => String(at + 1)), '-1'];
    const common = { columns, isSingle: count === 1 };
    const names = () => this.#names(areDistinct);
    if (count === 1 && this.#chance(4)) return { ...common, options: trim, lists: [], stdin: asLines(names()) };
    const anyNames = () => [...names(), ...(areDistinct ? [] : [this.#pick(NOT_LINES)])];
    if (count === 1 && this.#chance(4))
      return { ...common, options: ['-0'], lists: [], stdin: bytes(`${anyNames().join('\0')}\0`) };
    if (this.#chance(6))
      return { ...common, options: ['-0'], lists: columns.slice(0, count).flatMap(() => [':::', ...anyNames()]) };
    const link = count > 1 && this.#chance(4) ? ['--link'] : [];
    const hasArgFile = this.#chance(5);
    const sources = columns.slice(hasArgFile ? 1 : 0, count).map((position) => {
      // After -a, GNU parallel links the wrong lists.
      const plus = Number(position) > 1 && !hasArgFile && link.length === 0 && this.#chance(4) ? '+' : '';
      return this.#chance(4) ? [`::::${plus}`, `list${position}`] : [`:::${plus}`, ...names()];
    });
    const contents = { list1: names(), list2: names(), list3: names() };
    return {
      ...common,
      options: [...trim, ...link, ...(hasArgFile ? ['-a', 'list1'] : [])],
      lists: sources.flat(),
      pairedLists: withoutUnpaired(sources, contents),
      files: Object.fromEntries(Object.entries(contents).map(([file, content]) => [file, asLines(content)])),
    };
  }

  /** A table with separators or as CSV, and with or without a header. */
  #table(areDistinct: boolean): Input {
    const csv = this.#chance(2);
    const [separator = '', colsep = separator] = this.#pick(
      csv ? [[','], [';']] : [[','], [';'], ['\t', '\\t'], ['@', '@+']],
    );
    const header = this.#chance(2)
      ? this.#pick([
          ['rate', 'seed'],
          ['z', 'file name', 'a1'],
        ])
      : undefined;
    const width = header?.length ?? 2 + this.#fuzz.below(2);
    const cell = (name: string) => {
      if (!csv) return name.replaceAll(separator, '_');
      return /[,;"\n\t]|^ | $/.test(name) || this.#chance(4) ? `"${name.replaceAll('"', '""')}"` : name;
    };
    // Below a header, a row of words above a number could be the header of a table with a title.
    const name = () => (header === undefined ? this.#name() : this.#name().replace(/^\d+$/, '$&nd'));
    const row = (at: number) =>
      Array.from({ length: width }, () => cell(areDistinct ? `${at}${name().trim()}` : name()));
    const rows = Array.from({ length: 1 + this.#fuzz.below(4) }, (_, at) => row(at));
    // Without --csv, a cell that starts with a quote is a documented difference.
    const text = [...(header ? [header] : []), ...rows].map((cells) =>
      cells.map((each) => (csv ? each : each.replace(/^"/, '_"'))).join(separator),
    );
    const table = bytes(`${text.join('\n')}\n`);
    const format =
      csv && separator === ',' ? ['--csv'] : [...(csv ? ['--csv', '--trim', 'lr'] : []), '--colsep', colsep];
    return {
      options: [...format, ...(header ? ['--header', ':'] : [])],
      ...(areDistinct ? { lists: [], stdin: table } : { lists: ['::::', 'table'], files: { table } }),
      columns: header ?? ['1', '2'],
      isSingle: false,
    };
  }

  #pipe(): BatchCase {
    const header = this.#chance(4) ? ['--header', ':'] : [];
    const lines = Array.from({ length: 2 + this.#fuzz.below(20) }, () => this.#name());
    // GNU parallel increases the size of all later blocks after a line that exceeds it.
    const size = this.#chance(3)
      ? ['-N', String(3 + this.#fuzz.below(4))]
      : ['--block', String(40 + this.#fuzz.below(60))];
    const command = this.#pick(['cat; echo {#}', 'wc -l', 'cat >part.{#}', 'sort | head -n 2']);
    // With a header, it counts the size of the first block differently.
    const args = ['-k', '-j2', '--pipe', ...size, ...(size[0] === '-N' ? header : []), command];
    return {
      ours: args,
      theirs: args,
      stdin: bytes(lines.join('\n') + this.#pick(['\n', ''])),
      env: { PARALLEL_SHELL: '/bin/sh' },
    };
  }

  #names(areDistinct: boolean): string[] {
    const names = Array.from({ length: 1 + this.#fuzz.below(3) }, () => this.#name());
    return areDistinct ? [...new Set(names)] : names;
  }

  #name(): string {
    return this.#pick(this.#chance(3) ? NAMES : HOSTILE);
  }

  #pick<T>(choices: readonly T[]): T {
    return choices[this.#fuzz.below(choices.length)] as T;
  }

  /** Returns true once in `times`. */
  #chance(times: number): boolean {
    return this.#fuzz.below(times) === 0;
  }
}
