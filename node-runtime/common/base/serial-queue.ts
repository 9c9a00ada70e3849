// Serial execution of asynchronous tasks, globally or per key.

/** Runs tasks one at a time, in the order of the calls. A failed task rejects only its own promise. */
export class SerialQueue {
  #tail: Promise<unknown> = Promise.resolve();
  #pending = 0;

  /** True when no task is running or waiting. */
  get isIdle(): boolean {
    return this.#pending === 0;
  }

  run<T>(task: () => Promise<T>): Promise<T> {
    const finish = () => void this.#pending--;
    this.#pending++;
    const result = this.#tail.then(task);
    this.#tail = result.then(finish, finish);
    return result;
  }
}

/** One {@link SerialQueue} per key. Tasks with different keys run concurrently, and an idle queue is dropped. */
export class KeyedSerialQueue {
  readonly #queues = new Map<string, SerialQueue>();

  run<T>(key: string, task: () => Promise<T>): Promise<T> {
    const queue = this.#queues.get(key) ?? new SerialQueue();
    this.#queues.set(key, queue);
    const dropIfIdle = () => {
      if (queue.isIdle) this.#queues.delete(key);
    };
    const result = queue.run(task);
    result.then(dropIfIdle, dropIfIdle);
    return result;
  }
}
