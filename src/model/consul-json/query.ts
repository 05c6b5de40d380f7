import { type JsonValue, quoteJson } from "../../lib/util/json.ts";
import type { PreparedQuery } from "../operator.ts";
import {
  type DecodeOptions,
  decodeJson,
  goBool,
  goInt,
  goMap,
  goSlice,
  goString,
  goStruct,
  raftIndexField,
} from "./go-struct.ts";
import {
  TENANCY_FIELDS,
  unimplementedField,
  unsupportedEnterpriseField,
  unsupportedPeeringField,
} from "./unsupported.ts";
import { writeStringList, writeStringMap } from "./write.ts";

/** Encodes a prepared query as Consul 1.8.7 does. */
export function writePreparedQuery(query: PreparedQuery): string {
  const { service, template } = query;
  const failover = `{"NearestN":${service.failover.nearestN},"Datacenters":${writeStringList(service.failover.datacenters)}}`;
  return `{"ID":${quoteJson(query.id)},"Name":${quoteJson(query.name)},"Session":${quoteJson(query.session)},"Token":${quoteJson(query.token)},"Template":{"Type":${quoteJson(template.type)},"Regexp":${quoteJson(template.regexp)},"RemoveEmptyTags":${template.removeEmptyTags}},"Service":{"Service":${quoteJson(service.service)},"Failover":${failover},"OnlyPassing":${service.onlyPassing},"IgnoreCheckIDs":${writeStringList(service.ignoreCheckIds)},"Near":${quoteJson(service.near)},"Tags":${writeStringList(service.tags)},"NodeMeta":${writeStringMap(service.nodeMeta)},"ServiceMeta":${writeStringMap(service.serviceMeta)},"Connect":${service.connect}},"DNS":{"TTL":${quoteJson(query.dns.ttl)}},"CreateIndex":${query.createIndex},"ModifyIndex":${query.modifyIndex}}`;
}

const queryBody = goStruct("structs.PreparedQuery", {
  ID: goString,
  Name: goString,
  Session: goString,
  Token: goString,
  Template: goStruct("structs.QueryTemplateOptions", {
    Type: goString,
    Regexp: goString,
    RemoveEmptyTags: goBool,
  }),
  Service: goStruct("structs.ServiceQuery", {
    ...TENANCY_FIELDS,
    SamenessGroup: unsupportedEnterpriseField,
    Peer: unsupportedPeeringField,
    Service: goString,
    Failover: goStruct("structs.QueryDatacenterOptions", {
      Targets: unimplementedField,
      NearestN: goInt,
      Datacenters: goSlice(goString, "string"),
    }),
    OnlyPassing: goBool,
    IgnoreCheckIDs: goSlice(goString, "types.CheckID"),
    Near: goString,
    Tags: goSlice(goString, "string"),
    NodeMeta: goMap(goString, "string"),
    ServiceMeta: goMap(goString, "string"),
    Connect: goBool,
  }),
  DNS: goStruct("structs.QueryDNSOptions", { TTL: goString }),
  CreateIndex: raftIndexField,
  ModifyIndex: raftIndexField,
});

/**
 * Decodes a `/v1/query` body. The server validates required fields later. Throws `JsonDecodeError`.
 */
export function decodePreparedQuery(
  body: JsonValue,
  options?: DecodeOptions,
): Omit<PreparedQuery, "createIndex" | "modifyIndex"> {
  const decoded = decodeJson(queryBody, body, options);
  const { Service: service, Template: template } = decoded;
  return {
    id: decoded.ID,
    name: decoded.Name,
    session: decoded.Session,
    token: decoded.Token,
    template: {
      type: template.Type,
      regexp: template.Regexp,
      removeEmptyTags: template.RemoveEmptyTags,
    },
    service: {
      service: service.Service,
      failover: { nearestN: service.Failover.NearestN, datacenters: service.Failover.Datacenters },
      onlyPassing: service.OnlyPassing,
      ignoreCheckIds: service.IgnoreCheckIDs,
      near: service.Near,
      tags: service.Tags,
      nodeMeta: service.NodeMeta,
      serviceMeta: service.ServiceMeta,
      connect: service.Connect,
    },
    dns: { ttl: decoded.DNS.TTL },
  };
}
