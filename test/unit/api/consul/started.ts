import { after } from "node:test";
import {
  type AgentApi,
  type HttpConfig,
  type HttpOptions,
  type HttpServer,
  startHttpServer,
} from "../../../../src/api/consul/index.ts";
import { type Script, ScriptedBackend, TestLog, testOptions } from "./scripted-backend.ts";
import { sendRaw } from "./wire-client.ts";

const open: HttpServer[] = [];
after(async () => {
  for (const server of open) await server[Symbol.asyncDispose]();
});

export interface Started {
  readonly port: number;
  readonly backend: ScriptedBackend;
  readonly log: TestLog;
}

/** Starts a server on a free port and closes it after the file's tests. */
export async function start(
  script: Script = {},
  config: Partial<HttpConfig> = {},
  agent: Partial<AgentApi> = {},
  more: Partial<HttpOptions> = {},
): Promise<Started> {
  const backend = new ScriptedBackend(script);
  const options = testOptions(backend, config, new TestLog(), agent);
  const server = await startHttpServer({
    ...options,
    ...more,
    platform: { ...options.platform, ...more.platform },
    listenAddresses: ["127.0.0.1:0"],
  });
  open.push(server);
  return { port: Number(server.addresses[0]?.split(":").at(-1)), backend, log: options.log };
}

/** Sends a GET request and returns the raw response. */
export async function get(port: number, target: string, headers = ""): Promise<string> {
  return (await sendRaw(port, `GET ${target} HTTP/1.1\r\nHost: x\r\n${headers}\r\n`)).text;
}

export async function put(port: number, target: string, body = ""): Promise<string> {
  return (
    await sendRaw(
      port,
      `PUT ${target} HTTP/1.1\r\nHost: x\r\nContent-Length: ${Buffer.byteLength(body)}\r\n\r\n${body}`,
    )
  ).text;
}
