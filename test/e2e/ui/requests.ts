import assert from "node:assert/strict";
import type { ServerProcess } from "../../support/server-process.ts";

export function getUiUrl({ address }: ServerProcess, path = ""): string {
  return `http://${address}:8500/ui/${path}`;
}

/** Sends a request with a JSON body. Throws unless it succeeds. */
export async function send(server: ServerProcess, line: string, body?: object): Promise<unknown> {
  const [method = "", path = ""] = line.split(" ");
  const response = await server.api.request(method, path, body && { body: JSON.stringify(body) });
  const text = response.body.toString();
  assert.ok(response.status < 300, `${line}: ${response.status} ${text}`);
  return text === "" ? undefined : JSON.parse(text);
}

/** Creates a service whose task is a shell script. */
export async function createScriptService(
  server: ServerProcess,
  name: string,
  script: string,
  { task = {}, ...fields }: { readonly task?: object; readonly [field: string]: unknown } = {},
): Promise<void> {
  await send(server, "POST /v1/engine/services/create", {
    Name: name,
    TaskTemplate: { ContainerSpec: { Image: "process", Args: ["sh", "-c", script] }, ...task },
    ...fields,
  });
}
