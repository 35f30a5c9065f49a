/** A promise with its `resolve` and `reject`. Node.js 20 lacks `Promise.withResolvers`. */
export class Deferred<Value> {
  resolve: (value: Value) => void = ignore;
  reject: (reason: unknown) => void = ignore;
  readonly promise = new Promise<Value>((resolve, reject) => {
    this.resolve = resolve;
    this.reject = reject;
  });
}

function ignore(): void {}
