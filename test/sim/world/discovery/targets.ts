import { KvorumError } from "../../../../src/lib/util/errors.ts";
import { addWebServer } from "../api.ts";
import type { AgentPlatform } from "../interfaces.ts";

const Interval = "2s";

/** The definition of each kind of check, for a target with the given name. */
export const CHECK_DEFINITIONS = {
  http: (name: string) => ({ HTTP: `http://${name}/health`, Header: { A: ["b"] }, Interval }),
  tcp: (name: string) => ({ TCP: `${name}:80`, Interval, FailuresBeforeCritical: 2 }),
  grpc: (name: string) => ({ GRPC: `${name}:80/app`, Interval, SuccessBeforePassing: 2 }),
  script: (name: string) => ({ Args: ["probe", name], Interval }),
  docker: (name: string) => ({ DockerContainerID: name, Args: ["probe"], Interval }),
  ttl: () => ({ TTL: "24h" }),
} as const;

/**
 * Lets an agent's checks reach simulated applications. `getHealth` returns whether the application
 * that an address or a command names is healthy, or `undefined` if it names none.
 */
export function addCheckTargets(
  platform: AgentPlatform,
  ownHost: string,
  getHealth: (text: string) => boolean | undefined,
): Partial<AgentPlatform> {
  const { network, processes, grpc } = platform;
  return {
    web: addWebServer(platform, ({ url }) => {
      const isHealthy = getHealth(url);
      if (isHealthy === undefined) return undefined;
      if (url.endsWith("/health")) return [isHealthy ? 200 : 503, "state"];
      if (url.endsWith("/exec")) return [201, { Id: url.split("/").at(-2) }];
      return [200, url.endsWith("/start") ? "" : { Running: false, ExitCode: isHealthy ? 0 : 2 }];
    }),
    network: {
      ...network,
      connect(address, ...rest) {
        const isHealthy = getHealth(address);
        if (isHealthy === false) return Promise.reject(new KvorumError("unavailable", "refused"));
        // The agent's own DNS port stands in for the application's.
        return network.connect(isHealthy ? `${ownHost}:8600` : address, ...rest);
      },
    },
    grpc: {
      async call(request) {
        const isHealthy = getHealth(request.target);
        if (isHealthy === undefined) return grpc.call(request);
        return { code: 0, message: "", reply: Uint8Array.of(8, isHealthy ? 1 : 2) };
      },
    },
    processes: {
      ...processes,
      async run(request) {
        const isHealthy = getHealth(request.command.join(" "));
        if (isHealthy === undefined) return processes.run(request);
        const output = { retained: Buffer.from("state"), totalBytes: 5 };
        return { exitCode: isHealthy ? 0 : 2, output, timedOut: false };
      },
    },
  };
}
