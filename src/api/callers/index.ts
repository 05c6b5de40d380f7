export {
  authorizeCaller,
  authorizeRecovery,
  type CallerAuthorizationPolicy,
  isAdministrator,
  type PrivilegeLevel,
} from "./authorize.ts";
export { watchStreamAccess } from "./stream-access.ts";
