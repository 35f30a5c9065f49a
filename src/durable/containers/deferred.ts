/** A promise with its two ends. `Promise.withResolvers` is missing in Node 20. */
export class Deferred<Value> {
  resolve: (value: Value) => void = ignore;
  reject: (reason: unknown) => void = ignore;
  readonly promise = new Promise<Value>((resolve, reject) => {
    this.resolve = resolve;
    this.reject = reject;
  });
}

function ignore(): void {}
