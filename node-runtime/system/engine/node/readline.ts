// node:readline: splits a stream into lines. It has no line editor.
import type { Readable } from 'node:stream';
import { EventEmitter } from './events.ts';
import { PassThrough } from './stream.ts';

class Interface extends EventEmitter {
  readonly #input: Readable;
  #rest = '';
  #isClosed = false;

  constructor(input: Readable) {
    super();
    this.#input = input;
    input.setEncoding('utf8').on('data', this.#split).on('end', this.#end).resume();
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#input.off('data', this.#split).off('end', this.#end).pause();
    this.emit('close');
  }

  [Symbol.asyncIterator](): AsyncIterator<string> {
    const lines = new PassThrough({ objectMode: true }).on('drain', () => this.#input.resume());
    this.on('line', (line) => lines.write(line) || this.#input.pause()).on('close', () => lines.end());
    return lines[Symbol.asyncIterator]();
  }

  readonly #split = (text: string): void => {
    const lines = (this.#rest + text).split(/\r?\n/);
    this.#rest = lines.pop() ?? '';
    for (const line of lines) this.emit('line', line);
  };

  readonly #end = (): void => {
    if (this.#rest !== '') this.emit('line', this.#rest);
    this.close();
  };
}

export function createInterface({ input }: { readonly input: Readable }): Interface {
  return new Interface(input);
}
