/** Finds the place in the application's own code from which an error comes. */
import { fieldsOf } from '../fields.ts';

const FRAME = /^\s+at (.*:\d+:\d+\)?)$/;
const FOREIGN = /[\\/]node_modules[\\/]|(?:^|[ (])node:/;
/** Matches the folder of chartmesh's modules in the path of this file, or of its built chunk. */
const OWN_FOLDER =
  /([^ (]*[\\/])(?:errors[\\/]application-frame\.|(?<=dist[\\/]chunks[\\/])chunk-)/;

/**
 * A linked or vendored copy of chartmesh is not in `node_modules`. The folder is read from a stack,
 * so that it has the same form as in other stacks. Undefined in a bundle.
 */
const ownFolder = OWN_FOLDER.exec(String(new Error().stack))?.[1];

/** The first stack frame outside Node.js, chartmesh and `node_modules`. Null if there is none. */
export function applicationFrameOf(error: unknown): string | null {
  for (const line of framesOf(error)) {
    const frame = FRAME.exec(line)?.[1];
    if (frame && !FOREIGN.test(frame) && !(ownFolder && frame.includes(ownFolder))) return frame;
  }
  return null;
}

function framesOf(error: unknown): readonly string[] {
  try {
    const { stack, message } = fieldsOf(error);
    if (typeof stack !== 'string') return [];
    // The message may quote the stack of another program.
    const isQuoting = typeof message === 'string' && message.includes('\n');
    return (isQuoting ? stack.replace(message, '') : stack).split('\n');
  } catch {
    // A getter of the thrown value has failed, which must not prevent the report.
    return [];
  }
}
