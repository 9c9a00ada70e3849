// The events that an agent records for users and tools.

/** An event. The agent keeps events in a bounded ring and streams them from GET /v1/events. */
export interface ClusterEvent {
  /** Counts from 1 since the agent started. */
  readonly seq: number;
  /** Wall clock, ISO 8601. */
  readonly time: string;
  /** `area.name`, for example `member.dead` or `nic.bound`. */
  readonly type: string;
  /** One sentence. */
  readonly text: string;
  /** Details as plain JSON values. */
  readonly fields: Readonly<Record<string, unknown>>;
}
