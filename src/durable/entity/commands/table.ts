import type { CommandRequest, CommandType } from '../requests/admin-command.ts';
import type { Command } from '../requests/command.ts';
import type { Caller, Request } from '../requests/queue.ts';
import type { EntityParts } from '../state/entity-parts.ts';
import { ForgetCommand } from './forget.ts';
import { InterveneCommand } from './intervene.ts';
import { ReopenCommand } from './reopen.ts';
import { RepairCommand } from './repair.ts';
import { RerunCommand } from './rerun.ts';
import { ResolveCommand } from './resolve.ts';
import { RetryCommand } from './retry.ts';
import { RetryFailedCommand } from './retry-failed.ts';

const COMMANDS: {
  readonly [T in CommandType]: new (
    request: CommandRequest<T>,
    parts: EntityParts,
    caller: Caller,
  ) => Command;
} = {
  retry: RetryCommand,
  retryFailed: RetryFailedCommand,
  rerun: RerunCommand,
  repair: RepairCommand,
  reopen: ReopenCommand,
  resolve: ResolveCommand,
  intervene: InterveneCommand,
  forget: ForgetCommand,
};

export function isCommand(request: Pick<Request, 'type'>): request is CommandRequest {
  return Object.hasOwn(COMMANDS, request.type);
}

export function commandOf<T extends CommandType>(
  request: CommandRequest<T>,
  parts: EntityParts,
  caller: Caller,
): Command {
  return new COMMANDS[request.type](request, parts, caller);
}
