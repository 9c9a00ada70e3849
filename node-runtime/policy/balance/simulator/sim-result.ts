// The result of a simulation run.
import { minMoves, type Measures } from './measures.ts';
import { isDynamic, type Scenario } from './scenario.ts';
import type { SimNetwork } from './sim-network.ts';

/** The field names are those that `plumpos sim --json` prints, and must not change. */
export interface SimResult {
  /**
   * Seconds until every member was within one job of its share and stayed there, or null if that never happened. If
   * jobs come and go, this is the longest unbalanced period instead.
   */
  readonly convergence_s: number | null;
  readonly moves: number;
  /** Null if jobs come and go. */
  readonly min_moves: number | null;
  readonly max_hops: number;
  /** The time average of the most crowded member's load, as a multiple of the ideal load. */
  readonly imbalance: number;
  readonly messages: number;
  /** Bytes sent, averaged over members and time, including IPv6 and UDP headers. */
  readonly bytes_per_s_per_node: number;
  /** The rates of the busiest member in its busiest five seconds. */
  readonly worst_sent_per_s: number;
  readonly worst_received_per_s: number;
  /** The longest time that a member was idle while another had a surplus job that would run faster on it. */
  readonly idle_s: number;
  readonly slowest_move_s: number;
  readonly most_moves_in_a_minute: number;
  readonly finished: number;
  readonly lost: number;
  /** A job's mean wait and run time as a multiple of its time alone on a reference CPU, or 0 if no job ended. */
  readonly slowdown: number;
  /** When the last job ended, or null if some jobs did not. */
  readonly makespan_s: number | null;
  readonly seconds: number;
}

/** Assembles the result after `seconds` of simulated time. */
export function simResult(scenario: Scenario, measures: Measures, network: SimNetwork, seconds: number): SimResult {
  const members = scenario.members.reduce((sum, group) => sum + group.count, 0);
  const jobs = scenario.jobs.reduce((sum, group) => sum + group.count, 0);
  return {
    convergence_s: rounded(isDynamic(scenario) ? measures.unbalancedS : (measures.balancedSinceS ?? null), 1),
    moves: measures.moves,
    min_moves: minMoves(scenario) ?? null,
    max_hops: measures.maxHops,
    imbalance: rounded(measures.imbalance, 2),
    messages: network.messages,
    bytes_per_s_per_node: Math.round(network.bytes / seconds / members),
    worst_sent_per_s: Math.round(network.peakSent),
    worst_received_per_s: Math.round(network.peakReceived),
    idle_s: rounded(measures.idleS, 1),
    slowest_move_s: rounded(measures.slowestMoveS, 1),
    most_moves_in_a_minute: measures.maxMovesPerMinute,
    finished: measures.finished,
    lost: measures.lost,
    slowdown: rounded(measures.slowdown, 2),
    makespan_s: rounded(measures.finished === jobs ? measures.lastEndS : null, 1),
    seconds: rounded(seconds, 1),
  };
}

function rounded<T extends number | null>(value: T, digits: number): T {
  return (value === null ? null : Math.round(value * 10 ** digits) / 10 ** digits) as T;
}
