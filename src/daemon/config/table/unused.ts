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
  durationSetting("acl.policy_ttl", "", { default: "30s", shown: "ACLPolicyTTL", effect: "none" }),
  durationSetting("acl.role_ttl", "", { shown: "ACLRoleTTL", effect: "none" }),
  stringSetting("acl.disabled_ttl", "", {
    default: "2m0s",
    shown: "ACLDisabledTTL",
    effect: "none",
  }),
  objectSetting("acl.tokens.managed_service_provider", "Consul Enterprise only.", {
    of: () => createConfigObjectSchema({ string: "accessor_id secret_id" }),
    list: true,
    effect: "enterprise",
  }),
  stringSetting("acl_disabled_ttl", "", { effect: "none" }),
  boolSetting("auto_config.authorization.static.allow_reuse", "", { effect: "none" }),
  stringListSetting("auto_config.dns_sans", "", { shown: "AutoConfig.DNSSANs", effect: "none" }),
  stringListSetting("auto_config.ip_sans", "", { shown: "AutoConfig.IPSANs", effect: "none" }),
  stringListSetting("auto_encrypt.dns_san", "", { shown: "AutoEncryptDNSSAN", effect: "none" }),
  stringListSetting("auto_encrypt.ip_san", "", { shown: "AutoEncryptIPSAN", effect: "none" }),
  intSetting("cache.entry_fetch_max_burst", "", {
    default: 2,
    shown: "Cache.EntryFetchMaxBurst",
    effect: "none",
  }),
  floatSetting("cache.entry_fetch_rate", "", {
    default: Number.MAX_VALUE,
    shown: "Cache.EntryFetchRate",
    effect: "none",
  }),
  boolSetting("connect.enabled", "", { shown: "ConnectEnabled", effect: "none" }),
  boolSetting("connect.enable_mesh_gateway_wan_federation", "", {
    shown: "ConnectMeshGatewayWANFederationEnabled",
    effect: "none",
  }),
  stringSetting("connect.ca_provider", "", { shown: "ConnectCAProvider", effect: "none" }),
  stringSetting("connect.test_ca_leaf_root_change_spread", "", {
    default: "0s",
    shown: "ConnectTestCALeafRootChangeSpread",
    effect: "none",
  }),
  objectSetting("connect.ca_config", "", { effect: "none" }),
  intSetting("consul.coordinate.update_batch_size", "", {
    default: 128,
    shown: "ConsulCoordinateUpdateBatchSize",
    effect: "none",
  }),
  intSetting("consul.coordinate.update_max_batches", "", {
    default: 5,
    shown: "ConsulCoordinateUpdateMaxBatches",
    effect: "none",
  }),
  stringSetting("consul.raft.election_timeout", "", { effect: "none" }),
  stringSetting("consul.raft.heartbeat_timeout", "", { effect: "none" }),
  stringSetting("consul.raft.leader_lease_timeout", "", { effect: "none" }),
  stringSetting("consul.server.health_interval", "", {
    default: "2s",
    shown: "ConsulServerHealthInterval",
    effect: "none",
  }),
  stringSetting("telemetry.circonus_api_app", "", {
    shown: "Telemetry.CirconusAPIApp",
    effect: "none",
  }),
  stringSetting("telemetry.circonus_api_token", "", {
    shown: "Telemetry.CirconusAPIToken",
    secret: true,
    effect: "none",
  }),
  stringSetting("telemetry.circonus_api_url", "", {
    shown: "Telemetry.CirconusAPIURL",
    effect: "none",
  }),
  stringSetting("telemetry.circonus_broker_id", "", {
    shown: "Telemetry.CirconusBrokerID",
    effect: "none",
  }),
  stringSetting("telemetry.circonus_broker_select_tag", "", {
    shown: "Telemetry.CirconusBrokerSelectTag",
    effect: "none",
  }),
  stringSetting("telemetry.circonus_check_display_name", "", {
    shown: "Telemetry.CirconusCheckDisplayName",
    effect: "none",
  }),
  stringSetting("telemetry.circonus_check_force_metric_activation", "", {
    shown: "Telemetry.CirconusCheckForceMetricActivation",
    effect: "none",
  }),
  stringSetting("telemetry.circonus_check_id", "", {
    shown: "Telemetry.CirconusCheckID",
    effect: "none",
  }),
  stringSetting("telemetry.circonus_check_instance_id", "", {
    shown: "Telemetry.CirconusCheckInstanceID",
    effect: "none",
  }),
  stringSetting("telemetry.circonus_check_search_tag", "", {
    shown: "Telemetry.CirconusCheckSearchTag",
    effect: "none",
  }),
  stringSetting("telemetry.circonus_check_tags", "", {
    shown: "Telemetry.CirconusCheckTags",
    effect: "none",
  }),
  stringSetting("telemetry.circonus_submission_interval", "", {
    shown: "Telemetry.CirconusSubmissionInterval",
    effect: "none",
  }),
  stringSetting("telemetry.circonus_submission_url", "", {
    shown: "Telemetry.CirconusSubmissionURL",
    effect: "none",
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
    effect: "none",
  }),
  intSetting("segment_limit", "", { default: 64, shown: "SegmentLimit", effect: "none" }),
  intSetting("segment_name_limit", "", { default: 64, shown: "SegmentNameLimit", effect: "none" }),
  stringListSetting("primary_gateways", "Address of a mesh gateway in the primary datacenter.", {
    flag: "primary-gateway",
    shown: "PrimaryGateways",
    effect: "none",
  }),
  durationSetting("primary_gateways_interval", "", {
    default: "30s",
    shown: "PrimaryGatewaysInterval",
    effect: "none",
  }),
  boolSetting("enable_acl_replication", "", { effect: "none" }),
  boolSetting("enable_central_service_config", "", {
    shown: "EnableCentralServiceConfig",
    effect: "none",
  }),
  stringSetting("revision", "", { effect: "none" }),
  stringSetting("version", "", { effect: "none" }),
  stringSetting("version_prerelease", "", { effect: "none" }),
];
