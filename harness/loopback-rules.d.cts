export declare function keepToLoopback(
  modules: Readonly<Record<'net' | 'dns' | 'dgram' | 'os', object>>,
  tell: (what: string) => void,
): void;
export declare function passOnToChildren(
  childProcess: object,
  complete: (env: NodeJS.ProcessEnv) => NodeJS.ProcessEnv,
): void;
