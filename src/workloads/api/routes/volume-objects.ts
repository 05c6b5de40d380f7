import { callBackend, parseWriteOptions, WRITE_PARAMETERS } from "../../../api/consul/reads.ts";
import type { HttpApiRequest } from "../../../api/consul/request.ts";
import {
  forEachPage,
  type ListRows,
  respondWithList,
  selectListRows,
} from "../../../api/consul/responses/list-response.ts";
import { jsonResponse } from "../../../api/consul/responses/route-response.ts";
import { pathParam, queryParam, type Route, type RouteContext } from "../../../api/consul/route.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import { unwrapControlResult, type VolumeDetails } from "../../../model/workload/index.ts";

const VOLUME = pathParam("name", "The volume's name, `NAME@NODE`, ID or ID prefix");

/** Routes that list, adopt and delete volumes. */
export const volumeObjectRoutes: readonly Route[] = [
  {
    method: "GET",
    path: "/v1/volumes",
    description: "List the volumes of all nodes, with stale copies and unmanaged volumes",
    parameters: WRITE_PARAMETERS,
    responses: { 200: "`volumes`, and the `incompleteNodes` that may hold more" },
    async handle(call, context) {
      const { rows, incompleteNodes } = await listVolumes(call, context);
      const close = `],"incompleteNodes":${JSON.stringify(incompleteNodes)}}`;
      const format = { writeRow: toJson, open: '{"volumes":[', close };
      return respondWithList(context, rows, format, []);
    },
  },
  {
    method: "GET",
    path: "/v1/volume/info/*name",
    description: "Read a volume and its stale copies",
    parameters: [VOLUME, ...WRITE_PARAMETERS],
    responses: { 200: "A list with one entry for each copy", 404: "No volume matches" },
    async handle(call, context) {
      const { rows } = await listVolumes(call, context);
      const named: VolumeDetails[] = [];
      const prefixed: VolumeDetails[] = [];
      await forEachPage(context, rows, (page) => {
        for (const row of page) {
          const { id, name, localName, node } = row;
          const references = [name, localName, `${name}@${node}`, `${localName}@${node}`];
          if (references.includes(call.name)) named.push(row);
          else if (id.startsWith(call.name)) prefixed.push(row);
        }
      });
      const found = named.length > 0 ? named : prefixed;
      if (found.length === 0 || call.name === "")
        throw new KvorumError("not-found", `volume ${call.name} not found`);
      return respondWithList(context, { value: found }, { writeRow: toJson }, []);
    },
  },
  {
    method: "POST",
    path: "/v1/volume/adopt",
    description: "Choose the node whose copy of some volumes is live",
    parameters: [
      queryParam("name", "text", "A volume, or a directory that a service waits for. Repeatable"),
      queryParam("node", "text", "The node. Optional if only one has the volume"),
      queryParam("from", "text", "For a claim, the name of the engine's volume to adopt"),
      queryParam("empty", "presence", "Start without the data"),
      ...WRITE_PARAMETERS,
    ],
    responses: { 200: "The `name` and `node` of each volume", 409: "Nothing was changed" },
    async handle(call, context) {
      const result = await callBackend(call, context, "Volume.Adopt", {
        targets: call.query.all("name"),
        node: call.query.get("node") || undefined,
        from: call.query.get("from") || undefined,
        empty: call.query.has("empty"),
      });
      return jsonResponse(JSON.stringify(unwrapControlResult(result)));
    },
  },
  {
    method: "DELETE",
    path: "/v1/volume/info/*name",
    description: "Delete a volume with its data, or the stale copy `NAME@NODE`",
    parameters: [
      VOLUME,
      queryParam(
        "force",
        "presence",
        "Also delete a last stale copy, or a volume that an outside container uses",
      ),
      ...WRITE_PARAMETERS,
    ],
    responses: {
      200: "The `name` and `node`. The node deletes the data afterwards",
      409: "The volume is in use",
    },
    async handle(call, context) {
      const options = parseWriteOptions(call, context);
      const request = { target: call.name, force: call.query.has("force"), options };
      const result = await context.backend.call("Volume.Remove", request);
      return jsonResponse(JSON.stringify(unwrapControlResult(result)));
    },
  },
];

async function listVolumes(
  call: HttpApiRequest,
  context: RouteContext,
): Promise<{ rows: ListRows<VolumeDetails>; incompleteNodes: readonly string[] }> {
  const options = { ...parseWriteOptions(call, context), acceptsPages: true };
  const result = await context.backend.call("Volume.List", { options }, call.onGone);
  const value = unwrapControlResult(result);
  const rows = selectListRows({ value, more: result.more }, ({ volumes }) => volumes);
  return { rows, incompleteNodes: value.incompleteNodes };
}

function toJson(volume: VolumeDetails): string {
  return JSON.stringify(volume);
}
