/**
 * Groups the posts that wait on one transaction, so that they are inserted by shared statements. A
 * group contains only posts from one tick of the event loop, so it cannot span two transactions of
 * the same connection.
 */
import { DURABLE } from '../../limits/durable.ts';
import type { BurstDeadline, Progress } from '../routing/burst-deadline.ts';

interface Post {
  readonly kind: string;
  readonly body: Uint8Array;
  readonly deadline: BurstDeadline;
  readonly signal: AbortSignal | undefined;
}

export type Posts<TPost> = readonly [TPost, ...TPost[]];

interface Group<TPost> {
  readonly posts: [TPost, ...TPost[]];
  bytes: number;
  done: Promise<void> | null;
}

export class TransactionGroups<TPost extends Post> implements Progress {
  progressAt = Number.NEGATIVE_INFINITY;
  /**
   * The newest group of each kind, until its insert begins. Only that group accepts more posts,
   * because adding one to an earlier group would reorder the posts.
   */
  readonly #open = new Map<string, Group<TPost>>();

  /** Adds a post to a waiting group, and returns the group's outcome. Null if it fits into none. */
  join(post: TPost): Promise<void> | null {
    const group = this.#open.get(post.kind);
    if (!group?.done || !fits(post, group)) return null;
    group.posts.push(post);
    group.bytes += post.body.length;
    return group.done;
  }

  /**
   * Starts a new group with this post. `run` must wait until the earlier groups have finished, and
   * then call `close`, which returns the posts to insert.
   */
  lead(post: TPost, run: (close: () => Posts<TPost>) => Promise<void>): Promise<void> {
    const group: Group<TPost> = { posts: [post], bytes: post.body.length, done: null };
    const close = () => {
      if (this.#open.get(post.kind) === group) this.#open.delete(post.kind);
      post.deadline.follow(null);
      return group.posts;
    };
    this.#open.set(post.kind, group);
    post.deadline.follow(this);
    group.done = run(close);
    return group.done.finally(close);
  }
}

/** The posts of a group time out and are cancelled together, so they need the same options. */
function fits({ deadline, signal, body }: Post, { posts, bytes }: Group<Post>): boolean {
  const [first] = posts;
  return (
    deadline.tick === first.deadline.tick &&
    deadline.timeoutMs === first.deadline.timeoutMs &&
    signal === first.signal &&
    posts.length < DURABLE.maxBatch &&
    bytes + body.length <= DURABLE.largeWriteBytes
  );
}
