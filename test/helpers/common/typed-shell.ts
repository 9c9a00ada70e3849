// Types commands into an interactive shell, one line after each prompt, as a user does.
import { once } from 'node:events';
import type { Readable, Writable } from 'node:stream';
import { stripVTControlCharacters } from 'node:util';

const PROMPT = /<prompt (\d+)>|<prompt more>/;
const TIMEOUT_MS = 240_000;

/** The result of one line. It has no status while the shell waits for the rest of the command. */
export interface Typed {
  readonly status: number | undefined;
  readonly output: string;
}

/** A bash behind a terminal. */
export class TypedShell {
  readonly #keys: Writable;
  readonly #screen: Readable;
  /** What the terminal has shown since the last line was typed. */
  #shown = '';

  constructor(keys: Writable, screen: Readable) {
    this.#keys = keys;
    this.#screen = screen.setEncoding('utf8').on('data', (text: string) => (this.#shown += text));
  }

  /** Waits for the first prompt, and replaces it with one that shows the exit status. */
  async open(): Promise<void> {
    await this.waitFor(/\$ /);
    // The empty quotes keep the echo of this line from looking like a prompt.
    await this.type(`PS1='<prompt ''$?> ' PS2='<prompt ''more> '`);
  }

  /** Types a line, and returns at the next prompt. */
  async type(line: string): Promise<Typed> {
    this.#shown = '';
    this.#keys.write(`${line}\n`);
    const output = await this.waitFor(PROMPT);
    const status = PROMPT.exec(output)?.[1];
    return { status: status === undefined ? undefined : Number(status), output };
  }

  /** Returns the output of the last line once it matches. @throws on timeout, with that output */
  async waitFor(pattern: RegExp): Promise<string> {
    const signal = AbortSignal.timeout(TIMEOUT_MS);
    for (;;) {
      const text = stripVTControlCharacters(this.#shown).replaceAll('\r', '');
      if (pattern.test(text)) return text;
      await once(this.#screen, 'data', { signal }).catch((cause: unknown) => {
        throw new Error(`the terminal did not show ${pattern}, but: ${text}`, { cause });
      });
    }
  }
}
