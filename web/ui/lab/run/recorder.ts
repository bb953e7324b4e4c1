// SPDX-License-Identifier: MIT
// Sorts events into timelines, and answers the queries of a Recording from them.

import type { Answer, Chosen, Members, NodeState, Note, RunEvent, Violation } from "./events";
import { Flights } from "./flights";
import type { Fault, Flight, Moment, Recording, Span, Timed, Timer } from "./recording";
import type { MessageId, Time, TimedAction } from "./script";
import { Timeline } from "./timeline";

const NO_MEMBERS: Members = { voters: [], prepareQuorum: 0, voteQuorum: 0 };
const NO_CUTS: Moment["cuts"] = [];

function keepIfSame<Item>(old: readonly Item[] | undefined, fresh: readonly Item[]): readonly Item[] {
  return old?.length === fresh.length && old.every((item, index) => item === fresh[index]) ? old : fresh;
}

function faultOf({ process, disk, member }: NodeState): Fault["kind"] | undefined {
  if (member === "outside") return undefined;
  if (disk === "wiped") return disk;
  if (process !== "up") return process;
  return disk === "stalled" ? disk : undefined;
}

export class Recorder implements Recording {
  private readonly flights = new Flights();
  private readonly nodes: Timeline<Timed<NodeState>>[] = [];
  private readonly timers: Timeline<Timer>[] = [];
  private readonly lines = {
    faults: new Timeline<Fault>(),
    members: new Timeline<Timed<Members>>(),
    cuts: new Timeline<Timed<Pick<Moment, "cuts">>>(),
    notes: new Timeline<Timed<Note>>(),
    chosen: new Timeline<Timed<Chosen>>(),
    answers: new Timeline<Timed<Answer>>(),
    actions: new Timeline<TimedAction>(),
    violations: new Timeline<Timed<Violation>>(),
    /**
     * These two timelines have one event for each time at which something happens. Only the first counts routine
     * messages.
     */
    allSteps: new Timeline<RunEvent>(),
    steps: new Timeline<RunEvent>(),
  };
  private shown?: Moment;

  moment(at: Time): Moment {
    const { members, cuts, chosen, answers, actions, violations } = this.lines;
    this.shown = {
      at,
      nodes: keepIfSame(this.shown?.nodes, this.statesAt(at)),
      members: members.latest(at) ?? NO_MEMBERS,
      cuts: cuts.latest(at)?.cuts ?? NO_CUTS,
      timers: this.timers.flatMap((timers) => timers.latest(at) ?? []).filter((timer) => timer.at + timer.wait > at),
      flights: keepIfSame(this.shown?.flights, this.flights.between(Math.floor(at) + 1, at)),
      chosen: chosen.upTo(at),
      answers: answers.upTo(at),
      actions: actions.upTo(at),
      violation: violations.upTo(at)[0],
    };
    return this.shown;
  }

  span(from: Time, to: Time, routine = true): Span {
    const start = Math.max(0, Math.floor(from));
    const changes = this.nodes.flatMap((states) => states.between(start + 1, to)).sort((a, b) => a.at - b.at);
    return {
      flights: this.flights.between(from, to, routine),
      notes: this.lines.notes.between(from, to),
      states: [...this.statesAt(start), ...changes],
    };
  }

  flight(id: MessageId, at: Time): Flight | undefined {
    return this.flights.one(id, at);
  }

  faults(upTo: Time): readonly Fault[] {
    return this.lines.faults.upTo(upTo);
  }

  next(at: Time, routine = false): Time | undefined {
    return this.lines[routine ? "allSteps" : "steps"].after(at)?.at;
  }

  previous(at: Time, routine = false): Time | undefined {
    return this.lines[routine ? "allSteps" : "steps"].before(at)?.at;
  }

  /** Discards all events from this time on, and takes the actions of the new script. */
  protected rewind(at: Time, actions: readonly TimedAction[]): void {
    for (const part of [this.flights, ...this.nodes, ...this.timers, ...Object.values(this.lines)])
      part.discardFrom(at);
    for (const action of actions) if (action.at >= at) this.lines.actions.add(action);
  }

  protected record(event: RunEvent): void {
    if (event.event === "timer") {
      this.fileTimer(event); // setting a timer is no step, because nothing happens until it expires
      return;
    }
    this.file(event);
    const { allSteps, steps } = this.lines;
    const isRoutine = event.event !== "node" && "id" in event && this.flights.isRoutine(event.id);
    if (allSteps.last?.at !== event.at) allSteps.add(event);
    if (steps.last?.at !== event.at && !isRoutine) steps.add(event);
  }

  private file(event: RunEvent): void {
    if (event.event === "sent") this.flights.send(event);
    else if (event.event === "due") this.flights.reschedule(event.id, event.at, event.due);
    else if (event.event === "ended") this.flights.end(event.id, event.at, event.fate);
    else if (event.event === "node") this.fileState(event);
    else if (event.event === "link") this.fileLink(event);
    else if (event.event === "members") this.lines.members.add(event);
    else if (event.event === "note") this.lines.notes.add(event);
    else if (event.event === "chosen") this.lines.chosen.add(event);
    else if (event.event === "answer") this.lines.answers.add(event);
    else if (event.event === "violation") this.lines.violations.add(event);
  }

  private fileState(state: Timed<NodeState>): void {
    while (this.nodes.length < state.id) this.nodes.push(new Timeline());
    const before = this.nodes[state.id - 1]?.last;
    const kind = faultOf(state);
    if (kind && before && before.member !== "outside" && kind !== faultOf(before))
      this.lines.faults.add({ at: state.at, kind, node: state.id });
    this.nodes[state.id - 1]?.add(state);
  }

  private fileTimer(timer: Timer): void {
    while (this.timers.length < timer.node) this.timers.push(new Timeline());
    this.timers[timer.node - 1]?.add(timer);
  }

  private fileLink({ at, from, to, cut }: Extract<RunEvent, { event: "link" }>): void {
    const others = (this.lines.cuts.last?.cuts ?? []).filter((link) => link.from !== from || link.to !== to);
    this.lines.cuts.add({ at, cuts: cut ? [...others, { from, to }] : others });
    const { faults } = this.lines;
    if (cut && !(faults.last?.at === at && faults.last.kind === "cut")) faults.add({ at, kind: "cut", node: from, to });
  }

  private statesAt(at: Time): Timed<NodeState>[] {
    return this.nodes.flatMap((states) => states.latest(at) ?? []);
  }
}
