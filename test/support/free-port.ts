export { freePort } from '../../campaigns/support/free-port.mjs';
