// Turns what a program has written for a terminal into lines of text.
/* oxlint-disable no-control-regex -- these characters are its subject */

/** The sequences of ECMA-48 that set colours and styles. */
export const STYLE_CODES: RegExp = /\x1b\[[\d;:]*m/g;
const TO_OTHER_LINE = /\x1b(?:\[[\d;]*[ABEFHdef]|[DEM])|[\v\f]/;
const TO_FIRST_COLUMN = /\r|\x1b\[[01]?G/;
/** The other control sequences, titles and links, short escapes, and single controls. */
const OTHER_CODES = [
  /\x1b\[[0-?]*[ -/]*[@-~]/,
  /\x1b\][^\x07\x1b]*(?:\x07|\x1b\\)/,
  /\x1b[ -/]*[0-~]/,
  /[\0-\x07\x0e-\x1f\x7f-\x9f]/,
];
const CODES = new RegExp([`(${STYLE_CODES.source})`, ...OTHER_CODES.map(({ source }) => source)].join('|'), 'g');

/**
 * Keeps only the style codes, and of a line that was rewritten, such as a progress bar, its latest state. Text for an
 * earlier line is shown below it, so that it hides nothing.
 */
export function readableOutput(output: string): string {
  return output.split('\n').map(visitedLines).join('\n');
}

/** A move of the cursor ends a line only if text precedes and follows it. */
function visitedLines(line: string): string {
  const parts = line.split(TO_OTHER_LINE).map(latestState);
  const first = parts.findIndex(hasText);
  return parts.map((part, at) => (at > first && hasText(part) ? `\n${part}` : part)).join('');
}

function hasText(state: string): boolean {
  return state.replace(STYLE_CODES, '').trim() !== '';
}

function latestState(line: string): string {
  const states = line.split(TO_FIRST_COLUMN).map((state) => withBackspaces(state.replace(CODES, '$1')));
  const last = states.findLastIndex(hasText);
  return states.map((state, at) => (at === last ? state : (state.match(STYLE_CODES) ?? []).join(''))).join('');
}

/** Text that follows a backspace overwrites what was there. */
function withBackspaces(text: string): string {
  if (!text.includes('\b')) return text;
  const cells: string[] = [];
  let column = 0;
  for (const character of text.replace(STYLE_CODES, ''))
    if (character === '\b') column = Math.max(0, column - 1);
    else cells[column++] = character;
  return cells.join('') + (text.match(STYLE_CODES) ?? []).join('');
}
