import type { RunningAgent } from "../daemon/roles/index.ts";

/**
 * Formats the startup banner. The layout matches Consul's because scripts parse it. A disabled port
 * is shown as -1.
 */
export function formatBanner(
  { config, id: nodeId, identity }: Pick<RunningAgent, "config" | "id" | "identity">,
  { version, compatVersion }: { readonly version: string; readonly compatVersion: string },
): string {
  const { ports } = config;
  // A swarm node that has no TLS settings in its configuration uses mutual TLS with the certificate
  // that the cluster issued.
  const usesSwarmTls =
    identity !== undefined &&
    !config.tls.autoEncrypt &&
    !config.tls.verifyIncoming &&
    !config.tls.verifyOutgoing;
  const tls = usesSwarmTls
    ? { ...config.tls, verifyIncoming: true, verifyOutgoing: true }
    : config.tls;
  const rows: readonly (readonly [string, string])[] = [
    ["Version", `'${compatVersion}' (Kvorum ${version})`],
    ["Node ID", `'${nodeId}'`],
    ["Node name", `'${config.nodeName}'`],
    ["Datacenter", `'${config.datacenter}' (Segment: '${config.server ? "<all>" : ""}')`],
    ["Server", `${config.server} (Bootstrap: ${config.bootstrap})`],
    [
      "Client Addr",
      `[${config.clientAddrs.join(" ")}] (HTTP: ${ports.http}, HTTPS: ${ports.https}, gRPC: -1, DNS: ${ports.dns})`,
    ],
    [
      "Cluster Addr",
      `${config.advertiseAddr} (Server: ${config.server ? ports.server : -1}, LAN: ${ports.serfLan}, WAN: ${config.server ? ports.serfWan : -1})`,
    ],
    [
      "Encrypt",
      `Gossip: ${config.gossip.encrypt !== ""}, TLS-Outgoing: ${tls.verifyOutgoing}, TLS-Incoming: ${tls.verifyIncoming}, Auto-Encrypt-TLS: ${tls.autoEncrypt || tls.givesCertificates}`,
    ],
  ];
  return `${rows.map(([name, value]) => `${name.padStart(18)}: ${value}`).join("\n")}\n`;
}

/** Formats the example commands that are printed after a dev agent starts. */
export function formatDevModeHints(httpAddress: string): string {
  const url = `http://${httpAddress}`;
  return `==> This dev agent keeps all data in memory and loses it on exit (Ctrl-C). Try, in another terminal:\n\n    curl -X PUT -d 'hello' ${url}/v1/kv/greeting      write a key\n    curl '${url}/v1/kv/greeting?raw'                  read it\n    curl '${url}/v1/kv/greeting?index=1&wait=30s'     block until the key changes past this index\n    bin/kvorum kv put config/limit 10                        write a key with the CLI\n    bin/kvorum kv get -recurse                               list all keys\n    bin/kvorum service create --name hello --replicas 3 process node examples/hello-server.js\n                                                             run three replicas of a program\n    bin/kvorum service ps hello                              list its tasks; bin/kvorum why hello explains their placement\n    bin/kvorum operator raft list-peers                      list the servers\n    curl ${url}/v1/openapi.json                       get the HTTP API specification\n    npm run cluster -- up 3                                  start three servers on 127.0.0.x\n`;
}
