// Tables and lists as spreadsheets and editors save them give the jobs of the clean file, or an error before any job.
import test from 'ava';
import { LocalBatch } from '../../../../helpers/tools/local-batch.ts';

const local = await LocalBatch.open();
test.after.always(() => local[Symbol.dispose]());

const bytes = (text) => Buffer.from(text).toString('latin1');
const utf16 = (text) => Buffer.from(`\ufeff${text}`, 'utf16le').toString('latin1');
const NAMED = ['--csv', '--header', ':', 'sim {seed} {name}'];
const NUMBERED = ['--csv', '--header', ':', 'sim {1} {2}'];
const BARE = ['--csv', 'sim {1} {2}'];
const CLEAN = "sim 7 a\nsim 8 'voilà'\n";
const ROWS = '7,a\n8,voilà\n';

/** Each form is the text of the file, and then its jobs or the cause in its error, and the command. */
const TABLES = {
  clean: [`seed,name\n${ROWS}`],
  'no last line end': ['seed,name\n7,a\n8,voilà'],
  'a BOM and CRLF': ['\ufeffseed,name\r\n7,a\r\n8,voilà\r\n'],
  'empty rows': ['\n,\nseed,name\n7,a\n,\n8,voilà\n,\n\n'],
  'empty columns at the end': ['seed,name,,\n7,a,,\n8,voilà,,\n'],
  'notes without a name': ['seed,name,\n7,a,check\n8,voilà,\n'],
  'row names of R': ['"","seed","name"\n"1",7,"a"\n"2",8,"voilà"\n'],
  semicolons: ['seed;name\n7;a\n8;voilà\n'],
  'quoted with semicolons': ['"seed";"name"\r\n"7";"a"\r\n"8";"voilà"\r\n'],
  tabs: ['seed\tname\n7\ta\n8\tvoilà\n'],
  'quoted with tabs and an empty column': ['"seed"\t\t"name"\n7\t\t"a"\n8\t\t"voilà"\n'],
  'sep=;': ['\ufeffsep=;\r\nseed;name\r\n7;a\r\n8;voilà\r\n'],
  'a quoted sep=|': ['"sep=|"\nseed|name\n7|a\n8|voilà\n'],
  'another letter case': [`SEED,Name\n${ROWS}`],
  spaces: ['seed , name\n 7, a \n8 ,voilà \n'],
  'spaces around quotes': ['"seed", "name"\n"7", "a" \n"8", voilà\n'],
  'a comma in a quoted name': ['seed;name;"x,y"\n7;a;1\n8;voilà;2\n'],
  'a line break in a quoted name': ['"x\ny";seed;name\n1;7;a\n2;8;voilà\n'],
  'decimal commas': ['seed;name\n7;0,5\n', "sim 7 '0,5'\n"],
  'quoted spaces': ['seed,name\n7," a "\n', "sim 7 ' a '\n"],
  'a CR in a quoted cell': ['seed,name\r\n7,"a\rb"\r\n', "sim 7 'a\rb'\n"],
  'CRLF in a cell of a file with LF': ['seed,name\n7,"a\r\nb"\n', "sim 7 'a\r\nb'\n"],
  'semicolons without a header': ['7;a\n8;voilà\n', CLEAN, BARE],
  'decimal commas without a header': ['7;0,5\n', /commas and semicolons.*--colsep ';'/s, BARE],
  'a title without a header': [`My runs\n${ROWS}`, /t:2: .*title/s, ['--csv', 'sim']],
  'a single column with decimal commas': [
    'dose\n1\n0,5\n',
    /t:3: the row has commas/,
    ['--csv', '--header', ':', 'sim'],
  ],
  'a title': [`My runs\nseed,name\n${ROWS}`, /title/],
  'a padded title': [`My runs,\nseed,name\n${ROWS}`, /title/],
  'a padded title and numbers': [`My runs,\nseed,name\n${ROWS}`, /title/, NUMBERED],
  'a padded title and appended cells': [`My runs,\nseed,name\n${ROWS}`, /title/, ['--csv', '--header', ':', 'sim']],
  'a full title and numbers': [`My runs,May 2026\nseed,name\n${ROWS}`, /t:2: .*t:1 a title.*\{My runs\}/s, NUMBERED],
  'a full title and many rows': [`Runs;2026\nseed;name\n${'0,5;a\nNA;b\n'.repeat(6000)}`, /t:2: .*title/, NUMBERED],
  'a title above one column': ['Runs\nseed\n7\n8\n', /t:2: .*title/, ['--csv', '--header', ':', 'sim']],
  'a full title and a shorter partner': [
    `My runs,May\nseed,name\n${ROWS}`,
    /t:2: .*title/,
    ['--csv', '--header', ':', 'sim', ':::', 'n', '1', '2'],
    '::::+',
  ],
  'a word above numbers and a named column': ['seed,name\nnew,a\n8,b\n', 'sim new a\nsim 8 b\n'],
  'a word above numbers and beside one': ['seed,dose\n7,control\n8,1\n', 'sim 7 control\nsim 8 1\n', NUMBERED],
  'None above numbers': ['name,depth\na,None\nb,3\n', 'sim a None\nsim b 3\n', NUMBERED],
  'words and numbers in a column': ['name,chr\na,X\nb,1\nc,Y\n', 'sim a X\nsim b 1\nsim c Y\n', NUMBERED],
  'only words': ['in,out\na,b\nc,d\n', 'sim a b\nsim c d\n', NUMBERED],
  'names that differ only in case': ['Seed,SEED,name\n7,7,a\n', /\{seed\} is not the name.*\{Seed\} \{SEED\}/s],
  'sep= against --colsep': ['sep=;\n7;a\n', /declares another separator/, ['--colsep', ',', 'sim']],
  'CR as the line end': ['seed,name\r7,"a"\r', /carriage return/],
  'a short last row': [`seed,name\n${ROWS.repeat(2000)}9\n`, /t:4002: the row has 1 column/],
  'UTF-16': [utf16('seed\tname\n7\ta\n'), /UTF-8/],
};

const PLAIN = ['sim'];
const PAIRED = ['sim', ':::', '1', '2', '3'];
const LISTS = {
  clean: ['a\nb\n'],
  'no last line end': ['a\nb'],
  'a BOM and CRLF': ['\ufeffa\r\nb\r\n'],
  'blank lines': ['\na\n \t\nb\n\n\n'],
  'a space at the end': ['a\nb \n', /t:2: .* space.*--trim lr/s],
  'a tab at the start': ['a\n\tb\n', /t:2: .* tab.*--trim lr/s],
  'spaces and --trim lr': [' a\nb \n', 'sim a\nsim b\n', ['--trim', 'lr', 'sim']],
  'spaces and --trim n': [' a\n', "sim ' a'\n", ['--trim', 'n', 'sim']],
  'CR as the line end': ['a\rb\r', /carriage return/],
  'UTF-16': [utf16('a\nb\n'), /UTF-8/],
  'blank last lines in a pair': ['a\nb\nc\n\n \r\n', 'sim 1 a\nsim 2 b\nsim 3 c\n', PAIRED, '::::+'],
  'blank last lines with --link': ['a\nb\nc\n\n', 'sim 1 a\nsim 2 b\nsim 3 c\n', ['--link', ...PAIRED]],
  'a blank last line that has a partner': ['a\nb\n\n', /t:3: the last line of a paired list is empty/, PAIRED, '::::+'],
  'such a line with --link': ['a\nb\n\n', /t:3: the last line of a paired list is empty/, ['--link', ...PAIRED]],
  'a blank last line in both lists': ['a\nb\n\n', 'sim a a\nsim b b\n', ['sim', '::::', 't'], '::::+'],
  'a blank first line in a pair': ['\na\nb\nc\n', /t:1: the first line of a paired list is empty/, PAIRED, '::::+'],
  'a blank line inside a pair': ['a\n\nb\n', "sim 1 a\nsim 2 ''\nsim 3 b\n", PAIRED, '::::+'],
};

for (const [kind, forms, clean, usual] of [
  ['table', TABLES, CLEAN, NAMED],
  ['list', LISTS, 'sim a\nsim b\n', PLAIN],
])
  for (const [name, [text, expected = clean, command = usual, separator = '::::']] of Object.entries(forms))
    test.serial(`a ${kind} with ${name}`, async (t) => {
      const files = { t: name === 'UTF-16' ? text : bytes(text) };
      const { status, stdout, stderr } = await local.batch(['--dry-run', command, separator, 't'].flat(), { files });
      if (typeof expected === 'string') return void t.deepEqual([status, stdout, stderr], [0, bytes(expected), '']);
      t.deepEqual([status === 0, stdout], [false, '']);
      t.regex(stderr, expected);
    });

test.serial('the first job of a slow stream does not wait for the second line', async (t) => {
  const script = '{ echo a; until [ -e a ]; do sleep 0.05; done; echo b; } | batch touch';
  t.like(await local.sh(script), { status: 0, files: { a: '', b: '' } });
});

test.serial('a list can be a FIFO, and a signal ends the wait for its writer', async (t) => {
  const { stdout } = await local.sh(`bash -c 'batch echo :::: <(echo a); batch echo :::: <(true)'; mkfifo list
    batch --joblog log echo :::: list & until [ -s log ]; do sleep 0.05; done; kill $!; wait $!; echo $?; rm list`);
  t.regex(stdout, /^a\n[1-9]\d*\n$/);
});

test.serial('an endless second list is refused at the limit', async (t) => {
  const { status, stdout, stderr } = await local.sh('yes "$(seq 9000 | xargs)" | batch echo ::: a :::: -');
  t.deepEqual([status, stdout], [78, '']);
  t.regex(stderr, /stdin:\d+: the list is longer than 1000000 lines or 256 MB/);
});

test.serial("without a command, the user's shell runs each line, and the log has it as it is", async (t) => {
  const files = { commands: 'echo {1..3} &>out\r\n\r\n  echo {} $PARALLEL_SEQ; false \r\n' };
  const outcome = await local.sh('batch --gnu -t -j1 --joblog log <commands', { files, env: { SHELL: '/bin/bash' } });
  t.like(outcome, { status: 3, stdout: '{} 2\n', files: { out: '1 2 3\n' } });
  t.regex(outcome.stderr, /^echo \{1\.\.3\} &>out\n {2}echo \{\} /);
  t.regex(outcome.files['log'], /\techo \{1\.\.3\} &>out\n/);
  for (const words of ["-n2 ::: 'touch a' b", "'' ::: 'touch a'"])
    t.like(await local.sh(`batch ${words}; ls`), { stdout: '' });
});
