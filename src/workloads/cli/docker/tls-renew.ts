import type { DockerCommand } from "../../../cli/docker/command.ts";
import { callWorkloadApi } from "./compose/workload-api.ts";

export const tlsRenewCommand: DockerCommand = {
  usage: "tls renew HOST",
  writes: true,
  help: "Order a new certificate and key for a route's host from the ACME server\n\nThe current certificate is served until the new one arrives, and is not revoked.",
  flags: [],
  async execute({ args: [host = ""], api, terminal }) {
    await callWorkloadApi(api, `renew/${encodeURIComponent(host)}`, {});
    terminal.print(`Requested a certificate for ${host}. "kvorum status" reports any failure.`);
    return 0;
  },
};
