// Valid inputs for each fuzz target of test/fixtures/fuzz, and inputs that once crashed one.
import { ASKER_CORPUS, CLIENT_CORPUS, HOLDER_CORPUS, SERVER_CORPUS, SHARE_CORPUS } from '../jobs/homefs-corpus.ts';
import { MFS_ANSWERS } from '../jobs/mfs-corpus.ts';

function frame(type: string, channel: number, offset: number, payload = Buffer.alloc(0)): Buffer {
  const head = Buffer.from([type.charCodeAt(0), channel, ...new Uint8Array(14)]);
  head.writeUInt32LE(payload.length, 4);
  head.writeUInt32LE(offset, 8);
  return Buffer.concat([head, payload]);
}

const HELLO = frame('H', 0, 0, Buffer.alloc(40));
const EXITED = frame('X', 0, 0, Buffer.alloc(24, 255));

const SPEC = `early=1 netns=/n root=/r uid=1000 gid=1000 group=4 group=5 pid=77 umask=022 nice=-5 rlimit=7:1024:4096
  rlimit=1:18446744073709551615:1 ignore=8000 fd=0:pipe fd=1:same:0 fd=2:file:1:0:/x tty=24:80:00
  mount=bind\t/\t/\tro\t cwd=/ host=h socket=/s arg=a arg=b env=A=1 `.replace(/[ \n]+/g, '\0');

const RELAY_FRAMES = `\x03\0\0\0abc\0\x01\0\0${'x'.repeat(256)}\0\0\0\0`;

/** Strings have one byte per character. */
export const CORPUS: Readonly<Record<string, readonly (string | Buffer)[]>> = {
  stream: [
    Buffer.concat([frame('H', 0, 1, Buffer.alloc(40)), frame('D', 1, 0, Buffer.from('out')), frame('F', 1, 3)]),
    Buffer.concat([frame('A', 0, 100), frame('C', 0, 0), frame('D', 2, 0, Buffer.from('error'))]),
  ],
  tunnel: [
    'O\x01\x02\x00\x50\x00D\x01\x03\x00abcW\x01\x00\x00F\x01\x00\x00C\x01\x00\x00',
    'P\x00\x04\x00\x50\x00\x51\x00',
  ],
  spec: [SPEC],
  route: [
    'ab token\x001000 token local /s/ock\n',
    'ab token\x001000 token peer fd00::1 3 other\n',
    'ab token\x001000 token wait\n',
    'ab token\x001000 token over 7 it is\n',
    'ab 3 token\x00fd00::1 3 token /s/ock\n',
  ],
  relay: [
    ...['\x00', '\x02', '\xfc', '\x01+\n', '\x0b+\n'].map((start) => start + RELAY_FRAMES),
    '\x01-\n',
    `\xfd${'+'.repeat(600)}`,
  ],
  lock: ['{"inside":5,"fd":3,"kind":"flock","mode":"write","start":0,"end":-1,"file":"00:13:1"}'],
  deputy: [
    Buffer.concat([Buffer.from([0]), HELLO, frame('D', 1, 0, Buffer.from('out')), frame('A', 0, 0), EXITED]),
    Buffer.concat([Buffer.from([0]), HELLO, frame('R', 6, 0), frame('T', 20, 0)]),
    Buffer.concat([Buffer.from([0]), HELLO, frame('T', 11, 0)]),
    ...[1, 2].map((kind) => Buffer.concat([Buffer.from([kind]), frame('P', 0, 0, Buffer.alloc(256)), HELLO, EXITED])),
  ],
  'file-server': SERVER_CORPUS,
  'share-server': SHARE_CORPUS,
  'file-client': CLIENT_CORPUS,
  'block-holder': HOLDER_CORPUS,
  'block-asker': ASKER_CORPUS,
  answer: ['+\n', '-125 the job is lost\n', '-7\n'],
  'ignored-config': [
    '{"ctl": {"on":"n1"},\n"run": {"home": false, "mem":"2G", \xe2\x80\x9cnot\xe2\x80\x9d\0 : ["n1"]}}',
  ],
  script: ['#!/bin/sh\n# flock\nflock lock echo >>log\nopen("x", "a")\n'],
  value: ['512M', '90s', '192.168.1.5:8080', '4', '16777217T'],
  arguments: [
    'run\0--on=n1,n2\0--mem\x002G\0--publish\x0080\0--\0awk',
    'mosrun\x002-4\0awk',
    'sh\0-c\0ls',
    'run\0--no',
  ],
  'log-gate': [
    'C\0C\x01O\0M\x20\x01\0\0\0\0\0\0\0M\x21\x01\0\0\0\0\0\0\0X\0O\0',
    'C\0O\0T\0O\0C\x01E\x01X\x01O\0M\x0cabc',
  ],
  makeflags: ['-j2 --jobserver-auth=fifo:tokens -k'],
};

/** The targets of test/fixtures/fuzz/mfs. */
export const MFS_CORPUS: typeof CORPUS = { 'mfs-client': MFS_ANSWERS };

/** The targets of test/fixtures/fuzz/srun. */
export const SRUN_CORPUS: typeof CORPUS = {
  'srun-options': [
    '-n2 -c 1 -lK=0 -t 1-2:03:04 -W 5 -N1 -w n1 -o out --gres=gpu:0 --tres-per-task=cpu=2 --cpu-bind=q ls -l',
    `--export=A,"B=1,2",C='x' --time=1:30 --ntasks-per-node 2 --exclusive -E -G none env`,
    '--jobid=7 a : b',
    '--help',
  ].map((line) => line.replaceAll(' ', '\0')),
  'srun-pattern': [
    'logs/%x-%A_%a.%4j.%J.%s%t%n%b%N%u%%%q%',
    '/a\\%j\0dir',
    'out%99t\0dir',
    'none',
    'all',
    '0',
    '1',
    '',
    '\\',
    'a\0',
  ],
  'srun-pmi': [
    'cmd=init pmi_version=1\ncmd=get_maxes\ncmd=get_appnum\ncmd=get_universe_size\ncmd=get_my_kvsname\ncmd=finalize\n',
    'cmd=put key=a value=b\ncmd=barrier_in\n\0cmd=barrier_in\ncmd=get key=a\ncmd=get k\0cmd=abort exitcode=3\n\0ey=c\n',
    `cmd=put key=${'k'.repeat(100)} value=${'v'.repeat(1100)}\n${'x'.repeat(2100)}`,
  ],
};
