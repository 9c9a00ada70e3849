// Output that was written for a terminal.
import test from 'ava';
import { readableOutput } from '#runtime/common/display/readable-output.ts';

test('a progress bar shows its latest state, and keeps its colour', (t) => {
  t.is(readableOutput('start\r\n\x1b[32m 1 %\r\x1b[K50 %\r\nend\r'), 'start\n\x1b[32m50 %\nend');
});

test('so does one that uses backspaces or moves the cursor', (t) => {
  t.is(readableOutput('done:  0%\b\b\b10%\b\b\b50%\b\b\b'), 'done: 50%');
  t.is(readableOutput('\x1b[2K\x1b[1Gstep 1\x1b[2K\x1b[1Gstep 2'), 'step 2');
});

test('a status that is written into an earlier line does not hide it', (t) => {
  t.is(readableOutput('disk full\n\x1b[1A\x1b[40C[FAILED]\n'), 'disk full\n[FAILED]\n');
  for (const move of ['\x1b[1A', '\x1b[A\x1b[A\r\x1b[A', '\x1b[1;1H', '\x1b[3d', '\x1bM', '\f'])
    t.is(readableOutput(`disk full${move}\rbar 50%\x1b[1B\n`), 'disk full\nbar 50%\n');
});

test('titles, links and cursor codes disappear, and their text stays', (t) => {
  t.is(readableOutput('\x1b]0;title\x07\x1b[?25l\x1b]8;;file:///a\x1b\\a.c\x1b]8;;\x1b\\\x1b(B\tb\0\x07'), 'a.c\tb');
});
