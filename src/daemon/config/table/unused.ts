import { createConfigObjectSchema } from "../schema/kinds.ts";
import {
  boolSetting,
  durationSetting,
  floatSetting,
  intSetting,
  objectSetting,
  type SettingDefinition,
  stringListSetting,
  stringSetting,
} from "./entry.ts";

/**
 * Consul 1.8.7 settings that are accepted but ignored: service mesh, Enterprise features, Circonus
 * and legacy ACL replication.
 */
export const IGNORED_SETTINGS: readonly SettingDefinition[] = [
  boolSetting("acl.msp_disable_bootstrap", "", { effect: "enterprise" }),
  durationSetting("acl.policy_ttl", "", { default: "30s", shown: "ACLPolicyTTL" }),
  durationSetting("acl.role_ttl", "", { shown: "ACLRoleTTL" }),
  stringSetting("acl.disabled_ttl", "", { default: "2m0s", shown: "ACLDisabledTTL" }),
  objectSetting("acl.tokens.managed_service_provider", "Consul Enterprise only.", {
    of: () => createConfigObjectSchema({ string: "accessor_id secret_id" }),
    list: true,
    effect: "enterprise",
  }),
  stringSetting("acl_disabled_ttl", ""),
  boolSetting("auto_config.authorization.static.allow_reuse", ""),
  stringListSetting("auto_config.dns_sans", "", { shown: "AutoConfig.DNSSANs" }),
  stringListSetting("auto_config.ip_sans", "", { shown: "AutoConfig.IPSANs" }),
  stringListSetting("auto_encrypt.dns_san", "", { shown: "AutoEncryptDNSSAN" }),
  stringListSetting("auto_encrypt.ip_san", "", { shown: "AutoEncryptIPSAN" }),
  intSetting("cache.entry_fetch_max_burst", "", { default: 2, shown: "Cache.EntryFetchMaxBurst" }),
  floatSetting("cache.entry_fetch_rate", "", {
    default: Number.MAX_VALUE,
    shown: "Cache.EntryFetchRate",
  }),
  boolSetting("connect.enabled", "", { shown: "ConnectEnabled" }),
  boolSetting("connect.enable_mesh_gateway_wan_federation", "", {
    shown: "ConnectMeshGatewayWANFederationEnabled",
  }),
  stringSetting("connect.ca_provider", "", { shown: "ConnectCAProvider" }),
  stringSetting("connect.test_ca_leaf_root_change_spread", "", {
    default: "0s",
    shown: "ConnectTestCALeafRootChangeSpread",
  }),
  objectSetting("connect.ca_config", ""),
  intSetting("consul.coordinate.update_batch_size", "", {
    default: 128,
    shown: "ConsulCoordinateUpdateBatchSize",
  }),
  intSetting("consul.coordinate.update_max_batches", "", {
    default: 5,
    shown: "ConsulCoordinateUpdateMaxBatches",
  }),
  stringSetting("consul.raft.election_timeout", ""),
  stringSetting("consul.raft.heartbeat_timeout", ""),
  stringSetting("consul.raft.leader_lease_timeout", ""),
  stringSetting("consul.server.health_interval", "", {
    default: "2s",
    shown: "ConsulServerHealthInterval",
  }),
  stringSetting("telemetry.circonus_api_app", "", { shown: "Telemetry.CirconusAPIApp" }),
  stringSetting("telemetry.circonus_api_token", "", {
    shown: "Telemetry.CirconusAPIToken",
    secret: true,
  }),
  stringSetting("telemetry.circonus_api_url", "", { shown: "Telemetry.CirconusAPIURL" }),
  stringSetting("telemetry.circonus_broker_id", "", { shown: "Telemetry.CirconusBrokerID" }),
  stringSetting("telemetry.circonus_broker_select_tag", "", {
    shown: "Telemetry.CirconusBrokerSelectTag",
  }),
  stringSetting("telemetry.circonus_check_display_name", "", {
    shown: "Telemetry.CirconusCheckDisplayName",
  }),
  stringSetting("telemetry.circonus_check_force_metric_activation", "", {
    shown: "Telemetry.CirconusCheckForceMetricActivation",
  }),
  stringSetting("telemetry.circonus_check_id", "", { shown: "Telemetry.CirconusCheckID" }),
  stringSetting("telemetry.circonus_check_instance_id", "", {
    shown: "Telemetry.CirconusCheckInstanceID",
  }),
  stringSetting("telemetry.circonus_check_search_tag", "", {
    shown: "Telemetry.CirconusCheckSearchTag",
  }),
  stringSetting("telemetry.circonus_check_tags", "", { shown: "Telemetry.CirconusCheckTags" }),
  stringSetting("telemetry.circonus_submission_interval", "", {
    shown: "Telemetry.CirconusSubmissionInterval",
  }),
  stringSetting("telemetry.circonus_submission_url", "", {
    shown: "Telemetry.CirconusSubmissionURL",
  }),
  boolSetting("dns_config.prefer_namespace", "", { reloads: true, effect: "enterprise" }),
  boolSetting("non_voting_server", "Non-voting servers are a Consul Enterprise feature.", {
    flag: "non-voting-server",
    shown: "NonVotingServer",
    effect: "enterprise",
  }),
  stringSetting("segment", "Network segments are a Consul Enterprise feature.", {
    flag: "segment",
    shown: "SegmentName",
    effect: "enterprise",
  }),
  objectSetting("segments", "", {
    of: () =>
      createConfigObjectSchema({
        string: "advertise bind name",
        int: "port",
        bool: "rpc_listener",
      }),
    list: true,
  }),
  intSetting("segment_limit", "", { default: 64, shown: "SegmentLimit" }),
  intSetting("segment_name_limit", "", { default: 64, shown: "SegmentNameLimit" }),
  stringListSetting("primary_gateways", "Address of a mesh gateway in the primary datacenter.", {
    flag: "primary-gateway",
    shown: "PrimaryGateways",
  }),
  durationSetting("primary_gateways_interval", "", {
    default: "30s",
    shown: "PrimaryGatewaysInterval",
  }),
  boolSetting("enable_acl_replication", ""),
  boolSetting("enable_central_service_config", "", { shown: "EnableCentralServiceConfig" }),
  stringSetting("revision", ""),
  stringSetting("version", ""),
  stringSetting("version_prerelease", ""),
].map((setting) => ({ effect: "none", ...setting }));
