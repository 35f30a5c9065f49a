/** What the program says when a call fails, and its exit codes. */

import { isFromOlderNode } from '../../durable/routing/older-node.ts';
import { EntityError, InvalidEntityOptionError } from '../../errors/durable.ts';
import { redactedTextOf, thrownText } from '../../errors/short-text.ts';
import { siteOf } from '../../errors/throw-site.ts';
import {
  ClusterError,
  ClusterStartError,
  ConnectError,
  type ConnectReason,
  InvalidClusterConfigError,
} from '../../errors.ts';
import { fieldsOf } from '../../fields.ts';
import { ErrorRedactor } from '../../redaction/error-redactor.ts';
import { quoted } from '../../support/shell.ts';
import { jsonText, printable } from './printer.ts';

const SEE_HELP = 'See chartmesh --help.';

export class UsageError extends ClusterError {
  readonly code = 'WRONG_USAGE';
  readonly hint: string;

  constructor(message: string, advice?: string) {
    super(message);
    this.hint = advice === undefined ? SEE_HELP : `${advice} ${SEE_HELP}`;
  }
}

/** There is no such actor or entity. */
export class NotFoundError extends ClusterError {
  readonly code = 'NOT_FOUND';
  readonly hint: string;

  constructor(message: string, hint: string) {
    super(message);
    this.hint = hint;
  }
}

/** A warning: the command has done nothing, or less than it was meant to. */
export class NoEffectError extends ClusterError {
  readonly code = 'NO_EFFECT';
  readonly hint: string;

  constructor(message: string, hint: string, cause?: string) {
    super(message, cause === undefined ? undefined : { cause });
    this.hint = hint;
  }
}

/** Several warnings with one cause, as a list. `--json` reports each of them instead. */
export class GroupedError extends ClusterError {
  readonly code = 'ENTITIES_IN_TROUBLE';
  readonly items: readonly string[];
  readonly hint: string;

  constructor(message: string, items: readonly string[], hint: string) {
    super(message);
    this.items = items;
    this.hint = hint;
  }
}

const WRONG_CALLS = [UsageError, InvalidClusterConfigError, InvalidEntityOptionError];
const MAX_CAUSES = 8;

/**
 * Hints for the command line. They replace those of `ConnectError`, which name options of
 * `Cluster.start`.
 */
const REMEDIES: { readonly [R in ConnectReason]?: string } = {
  auth: 'Set CHARTMESH_SECRET to the clusterSecret of the nodes, or pass --secret-file.',
  plaintext:
    'Pass --tls if the nodes have `tls: true`. If they use certificates, pass --cert, --key and --ca.',
  cluster_name: 'Pass the clusterName of the nodes with --cluster-name.',
};

export function exitCodeOf(error: unknown): number {
  if (WRONG_CALLS.some((wrong) => error instanceof wrong)) return 2;
  return error instanceof ConnectError || isStoreFailure(error) ? 3 : 1;
}

/**
 * Whether the guest could not start because of its store. The message of such an error already
 * includes the text and the hint of its cause.
 */
function isStoreFailure(error: unknown): boolean {
  return error instanceof ClusterStartError && error.reason === 'store';
}

/** Formats an error as several lines of text, or as one line of JSON. */
export function failureText(
  error: unknown,
  isJson: boolean,
  hide = new ErrorRedactor(error).text,
): string {
  const { code, reason, delivered } = fieldsOf(error);
  const hasCauseInMessage =
    isStoreFailure(error) || reason === 'outdated' || reason === 'unexpected';
  const causes = hasCauseInMessage ? [] : causesOf(error).map((each) => redactedTextOf(each, hide));
  const message = messageOf(error, hide);
  const hint = hintOf(error);
  const site = siteOf(error);
  if (isJson)
    return `${jsonText({ code, reason, delivered, message, hint, causes, ...(site && { site }) })}\n`;
  const lines = [`chartmesh: ${message}`, ...causes.map((cause) => `cause: ${cause}`)];
  if (site) lines.push(`thrown ${site}`);
  if (error instanceof GroupedError) lines.push(...error.items.map((item) => `  ${item}`));
  if (hint && !message.includes(hint)) lines.push(hint);
  return lines.map((line) => `${printable(line)}\n`).join('');
}

/** Our own words and the keys of entities stay, but a message may also quote its causes. */
function messageOf(error: unknown, hide: (text: string) => string): string {
  if (!(error instanceof ClusterError)) return redactedTextOf(error, hide);
  return causesOf(error)
    .filter((cause) => !(cause instanceof ClusterError))
    .map((cause) => thrownText(cause))
    .reduce((message, cause) => message.split(cause).join(hide(cause)), error.message);
}

function hintOf(error: unknown): string | undefined {
  if (error instanceof ConnectError) return REMEDIES[error.reason] ?? error.hint;
  if (error instanceof EntityError && error.reason === 'halted') {
    // Only `show` knows whether an `atMostOnce` step needs `resolve` instead of a retry.
    return `To see how to resume it, run: chartmesh show ${quoted(error.entity)}`;
  }
  if (error instanceof EntityError && error.reason === 'timeout' && error.cause === undefined) {
    return 'Run `chartmesh doctor`, or raise --timeout. Only an event with --once is safe to repeat.';
  }
  if (error instanceof EntityError && error.reason === 'unexpected') {
    return `See what it waits for with: chartmesh show ${quoted(error.entity)}`;
  }
  if (isFromOlderNode(error))
    return 'Upgrade the nodes that serve this kind, and run the command again.';
  if (isStoreFailure(error)) return 'Start the store, or correct --store or CHARTMESH_STORE.';
  if (exitCodeOf(error) === 2 && !(error instanceof UsageError)) return SEE_HELP;
  return error instanceof ClusterError ? error.hint : undefined;
}

function causesOf(error: unknown): readonly unknown[] {
  const causes: unknown[] = [];
  let cause: unknown = fieldsOf(error).cause;
  while (cause !== undefined && causes.length < MAX_CAUSES) {
    causes.push(cause);
    cause = fieldsOf(cause).cause;
  }
  return causes;
}
