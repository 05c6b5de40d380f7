import { quoteJson } from "../../lib/util/json.ts";
import type { KeyringPoolResponse } from "../gossip.ts";
import { writeJsonList, writeJsonMap, writeStringMap } from "./write.ts";

/** Encodes the `operator/keyring` response. */
export function writeKeyringResponses(responses: readonly KeyringPoolResponse[]): string {
  return writeJsonList(
    responses,
    ({ wan, datacenter, segment, messages, keys, primaryKeys, nodes, error }) => {
      const messagesField =
        Object.keys(messages).length === 0 ? "" : `"Messages":${writeStringMap(messages)},`;
      const errorField = error === "" ? "" : `,"Error":${quoteJson(error)}`;
      return `{"WAN":${wan},"Datacenter":${quoteJson(datacenter)},"Segment":${quoteJson(segment)},${messagesField}"Keys":${writeJsonMap(keys, String)},"PrimaryKeys":${writeJsonMap(primaryKeys, String)},"NumNodes":${nodes}${errorField}}`;
    },
  );
}
