// Types text on the keyboard of a VM through QMP.

import { setTimeout as wait } from 'node:timers/promises';
import type { Qmp } from './qmp.ts';

/** QEMU's key names for the characters that are not letters or digits (US layout). */
const KEYS: Readonly<Record<string, string>> = {
  ' ': 'spc',
  '.': 'dot',
  ',': 'comma',
  '/': 'slash',
  '-': 'minus',
  '=': 'equal',
  ';': 'semicolon',
  "'": 'apostrophe',
  '[': 'bracket_left',
  ']': 'bracket_right',
  '\\': 'backslash',
  '`': 'grave_accent',
  '\n': 'ret',
};
const SHIFTED: Readonly<Record<string, string>> = {
  ':': ';',
  _: '-',
  '+': '=',
  '?': '/',
  '<': ',',
  '>': '.',
  '"': "'",
  '{': '[',
  '}': ']',
  '|': '\\',
  '~': '`',
  '!': '1',
  '@': '2',
  '#': '3',
  $: '4',
  '%': '5',
  '^': '6',
  '&': '7',
  '*': '8',
  '(': '9',
  ')': '0',
};

/** Returns the key combination for a character. @throws RangeError if there is none. */
function chordFor(character: string): readonly string[] {
  if (/^[a-z0-9]$/.test(character)) return [character];
  if (/^[A-Z]$/.test(character)) return ['shift', character.toLowerCase()];
  const plain = KEYS[character];
  if (plain !== undefined) return [plain];
  const base = SHIFTED[character];
  if (base === undefined) throw new RangeError(`cannot type '${character}' on a US keyboard`);
  return ['shift', KEYS[base] ?? base];
}

const HOLD_MS = 20;

/** Pauses after each key, because a key that is sent while the previous one is still down would be lost. */
export async function typeText(qmp: Qmp, text: string, pauseMs = 3 * HOLD_MS): Promise<void> {
  for (const character of text) {
    const keys = chordFor(character).map((data) => ({ type: 'qcode', data }));
    await qmp.execute('send-key', { keys, 'hold-time': HOLD_MS });
    await wait(pauseMs);
  }
}
