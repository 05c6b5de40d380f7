// Replaces the TLS link between an agent and its volume worker in the bundle.
import type { LinkEndpoint } from "../../../../src/workloads/agent/archive/link.ts";

/** @public */
export { acceptLink, LinkPeerError } from "../../../../src/workloads/agent/archive/link.ts";

interface ListeningWorker {
  readonly records: string[];
  finish(received?: string[]): void;
}

/** The workers that wait for their agent, by the key of their link. */
export const listeningWorkers = new Map<string, ListeningWorker>();

/** @public */
export async function dialLink({ key }: LinkEndpoint): Promise<object> {
  const worker = listeningWorkers.get(key);
  return {
    receiveMessage: async () => ({}),
    async *receiveData() {
      yield Buffer.from(JSON.stringify(worker?.records));
    },
    sendMessage: async () => worker?.finish(),
    async sendArchive(archive: AsyncIterable<Uint8Array>) {
      let text = "";
      for await (const chunk of archive) text += Buffer.from(chunk).toString();
      worker?.finish(JSON.parse(text));
    },
    [Symbol.dispose]: () => listeningWorkers.delete(key),
  };
}
