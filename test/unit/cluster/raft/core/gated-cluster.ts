import type { RaftMessage, WireMessage } from "../../../../../src/cluster/raft/core/index.ts";
import { PeerGate } from "../../../../../src/cluster/raft/peer-gate.ts";
import { SimRandom } from "../../../../sim/engine/random.ts";
import { createWarningLog } from "../../../../support/warning-log.ts";
import { Cluster, type Envelope, id } from "./cluster.ts";

/** A cluster whose servers can stand behind the real `PeerGate`. */
export class GatedCluster extends Cluster {
  readonly #gates = new Map<string, PeerGate>();
  readonly #random = new SimRandom(1);
  #report: ((line: string) => void) | undefined;

  /** Passes all later messages through the gates, which describe what they do to `report`. */
  enableGates(report: (line: string) => void): void {
    this.#report = report;
  }

  /** Crashes a server, which drops the messages on their way to it, and starts it again. */
  restart(name: string): void {
    this.inFlight = this.inFlight.filter(({ to }) => to !== name);
    this.#gates.delete(name);
    this.at(name).crash();
    this.step(name, { kind: "start" });
  }

  override deliver(envelope: Envelope): void {
    const { from, to, message } = envelope;
    if (this.#report === undefined) return super.deliver(envelope);
    if (this.cut.has(`${from}>${to}`)) return;
    const gate = this.#gates.get(to) ?? this.#createGate(to, this.#report);
    this.#gates.set(to, gate);
    if (gate.filter(id(from), message as WireMessage) !== undefined) super.deliver(envelope);
    else if (!message.kind.startsWith("admission")) this.#report(`${to} ignores: ${message.kind}`);
  }

  #createGate(name: string, report: (line: string) => void): PeerGate {
    const server = this.at(name);
    const send = (to: string, _address: string, sent: unknown): void => {
      const message = sent as WireMessage;
      const floor = message.kind === "admission" ? `, floor ${message.index}/${message.term}` : "";
      report(`${name} -> ${to}: ${message.kind}${floor}`);
      this.post(name, [{ to, message: message as RaftMessage }]);
    };
    return new PeerGate({
      core: server.core,
      storedCommitIndex: 0,
      transport: { send, receive: () => {} },
      random: this.#random,
      log: createWarningLog(),
      step: (event, onAccepted) => {
        const count = server.effects.length;
        this.step(name, event);
        for (const effect of server.effects.slice(count))
          if (effect.kind === "accepted") onAccepted?.(effect.last);
      },
      holdsElections: () => false,
      onReplaced: (cause) => report(`${name} stops Raft: ${cause}`),
      onReadmitted: () => {},
    });
  }
}
