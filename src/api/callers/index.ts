export {
  authorizeCaller,
  authorizeRecovery,
  authorizeSite,
  type CallerAuthorizationPolicy,
  isAdministrator,
  type PrivilegeLevel,
} from "./authorize.ts";
export { BROWSER_HEADERS, type RequestOrigin } from "./sites.ts";
export { watchStreamAccess } from "./stream-access.ts";
