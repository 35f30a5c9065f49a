export { freePort } from '../../harness/free-port.mjs';
