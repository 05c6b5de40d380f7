import { quoteJson } from "../../lib/util/json.ts";
import type { KeyringPoolResponse } from "../gossip.ts";
import { writeList, writeMap, writeStringMap } from "./write.ts";

/** Encodes the `operator/keyring` response. */
export function writeKeyringResponses(responses: readonly KeyringPoolResponse[]): string {
  return writeList(
    responses,
    ({ wan, datacenter, segment, messages, keys, primaryKeys, nodes, error }) => {
      const messagesField =
        Object.keys(messages).length === 0 ? "" : `"Messages":${writeStringMap(messages)},`;
      const errorField = error === "" ? "" : `,"Error":${quoteJson(error)}`;
      return `{"WAN":${wan},"Datacenter":${quoteJson(datacenter)},"Segment":${quoteJson(segment)},${messagesField}"Keys":${writeMap(keys, String)},"PrimaryKeys":${writeMap(primaryKeys, String)},"NumNodes":${nodes}${errorField}}`;
    },
  );
}
